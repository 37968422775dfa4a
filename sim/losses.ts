/**
 * Simulates data loss, and machines that are recreated or cloned. At most a minority really loses its data at a time. A
 * majority may start on empty disks, but gets its old disks back later, so that the checkers notice if it formed a new
 * cluster meanwhile.
 */
import { Prng } from '../src/lib/prng.ts';
import { memberOf } from '../src/raft/core/configuration.ts';
import type { Member } from './process/member.ts';
import type { World } from './world.ts';

export interface Losses {
  /** The mean times between faults. 0 disables the fault for this seed. */
  readonly diskEveryMs: number;
  readonly anewEveryMs: number;
  readonly copyEveryMs: number;
  /** The mean time between requests that a member erase the log entries that it has applied. */
  readonly forgetEveryMs: number;
  /** Whether a member that still has data may continue alone in a new epoch. */
  readonly recovers?: boolean;
  /**
   * Whether machines are restored from snapshots, one at a time, while the others run. Such a seed has no other faults.
   */
  readonly setsBack?: boolean;
}

export const noLosses: Losses = { diskEveryMs: 0, anewEveryMs: 0, copyEveryMs: 0, forgetEveryMs: 0 };

/**
 * Draws the seed's data loss faults. It uses separate random generators, so that the draw does not affect seeds without
 * data loss.
 */
export function drawLosses(seed: number): Losses {
  const forgetting = new Prng((seed ^ 0xf0_49_e7) >>> 0);
  const forgetEveryMs = forgetting.chance(0.15) ? forgetting.pick([60, 200]) : 0;
  const prng = new Prng((seed ^ 0x10_55_e5) >>> 0);
  if (!prng.chance(0.15)) {
    const recovering = new Prng((seed ^ 0xe9_0c_45) >>> 0);
    if (recovering.chance(0.1)) return { ...noLosses, anewEveryMs: recovering.pick([50, 150]), recovers: true };
    if (recovering.chance(0.06)) return { ...noLosses, setsBack: true };
    return forgetEveryMs === 0 ? noLosses : { ...noLosses, forgetEveryMs };
  }
  const some = (probability: number) => (prng.chance(probability) ? prng.pick([150, 400]) : 0);
  return { diskEveryMs: some(0.6), anewEveryMs: some(0.4), copyEveryMs: some(0.5), forgetEveryMs };
}

export class Loser {
  readonly #world: World;
  /** Whether a `#setBack` or `#makeAnew` fault is in progress. */
  #unplugged = false;

  constructor(world: World) {
    this.#world = world;
  }

  begin(): void {
    const { diskEveryMs, anewEveryMs, copyEveryMs, forgetEveryMs, setsBack } = this.#world.losses;
    this.#repeat(setsBack ? 250 : 0, 5, () => this.#setBack());
    this.#repeat(forgetEveryMs, 10, () => this.#forget());
    this.#repeat(diskEveryMs, 3, () => this.#loseDisks());
    // Recreates a majority of the machines at most once per run, because this fault takes the whole cluster down.
    this.#repeat(anewEveryMs, 1, () => this.#makeAnew());
    this.#repeat(copyEveryMs, 3, () => this.#copy());
  }

  #repeat(everyMs: number, times: number, strike: () => void): void {
    if (everyMs === 0 || times === 0) return;
    const { prng, events, nemesis } = this.#world;
    events.at(prng.integer(1, 2 * everyMs), () => {
      if (!nemesis.active) return;
      strike();
      this.#repeat(everyMs, times - 1, strike);
    });
  }

  #forget(): void {
    const { id, life, appliedIndex } = this.#world.prng.pick(this.#world.members);
    if (!life?.serving || appliedIndex === 0) return;
    this.#world.note(() => `member ${id} is to forget entries up to ${appliedIndex}`);
    life.api.enter(() => {
      life.node.forget(appliedIndex).then(
        () => this.#world.note(() => `member ${id} has forgotten entries up to ${appliedIndex}`),
        (error: Error) => this.#world.note(() => `member ${id} has not forgotten them: ${error.message}`),
      );
    });
  }

  /** Whether every member is a voter with its current disk. */
  #allWhole(): boolean {
    const { consensus, members } = this.#world;
    const configuration = consensus.committedConfiguration();
    const { incoming, outgoing } = configuration;
    const votes = ({ id, mark }: Member) => incoming.includes(id) && memberOf(configuration, id)!.disk === mark;
    return !this.#unplugged && outgoing.length === 0 && members.every(votes);
  }

  #loseDisks(): void {
    const { prng, members, events } = this.#world;
    if (!this.#allWhole()) return;
    const count = prng.integer(1, Math.max(1, Math.floor((members.length - 1) / 2)));
    const start = prng.integer(0, members.length - 1);
    for (let at = 0; at < count; at++) {
      const member = members[(start + at) % members.length]!;
      this.#world.note(() => `NEMESIS takes the disk of member ${member.id}`);
      member.loseDisk();
      events.at(prng.integer(1, 200), () => member.start());
    }
  }

  /**
   * A bare quorum stores new entries. One member of that quorum is then rolled back, and the members that never had the
   * entries look for a new leader. All of them can reach the rolled-back member.
   */
  #setBack(): void {
    const { prng, members, events, network, nemesis } = this.#world;
    const leader = members.find(({ life }) => life?.thread.loop?.core.committedInTerm);
    if (!leader || !this.#allWhole()) return;
    const others = members.filter((member) => member !== leader);
    const start = prng.integer(0, others.length - 1);
    const ordered = others.map((_, at) => others[(at + start) % others.length]!);
    const [victim] = ordered;
    const cut = ordered.slice(Math.floor(members.length / 2));
    const snapshot = victim!.disk.copy();
    for (const { id } of cut) network.cutBoth(leader.id, id);
    this.#unplugged = true;
    events.at(prng.integer(30, 140), () => {
      if (!nemesis.active) return;
      this.#world.note(
        () => `NEMESIS sets member ${victim!.id} back; {${cut.map(({ id }) => id)}} do not hear ${leader.id}`,
      );
      victim!.setBack(snapshot);
      events.at(prng.integer(1, 10), () => victim!.start());
      // Pauses the leader after it has contacted the restarted member, so that the others may start an election.
      events.at(prng.integer(35, 60), () => leader.pause(prng.integer(200, 600)));
    });
    events.at(prng.integer(600, 900), () => {
      network.healLinks();
      this.#unplugged = false;
    });
  }

  /** Crashes all members, then temporarily starts a majority on empty disks with the initial configuration. */
  #makeAnew(): void {
    const { prng, members, events } = this.#world;
    if (!this.#allWhole()) return;
    this.#unplugged = true;
    const kept = prng.integer(1, Math.floor((members.length - 1) / 2));
    const start = prng.integer(0, members.length - 1);
    const blank = members.filter((_, at) => (at + start) % members.length >= kept);
    this.#world.note(() => `NEMESIS makes members {${blank.map(({ id }) => id)}} anew; the others go down`);
    for (const member of members) if (member.running) member.crash();
    const back = blank.map((member) => member.unplug());
    for (const member of members) events.at(prng.integer(1, 150), () => member.start());
    events.at(prng.integer(100, 400), () => {
      this.#world.note(() => `the disks of {${blank.map(({ id }) => id)}} are back`);
      for (const plugIn of back) plugIn();
      for (const member of blank) events.at(prng.integer(1, 50), () => member.start());
      this.#unplugged = false;
    });
  }

  /** Simulates a clone of a member's machine, which claims that the member has moved to the clone's address. */
  #copy(): void {
    const { prng, members, events } = this.#world;
    const member = prng.pick(members);
    const core = member.life?.thread.loop?.core;
    // Skips a member without entries, because it is indistinguishable from its clone and has no data to lose.
    if (!core || core.log.lastIndex() === 0) return;
    const moved = { lastIndex: core.log.lastIndex(), lastTerm: core.log.lastTerm() };
    this.#world.note(() => `NEMESIS starts a copy of member ${member.id}, which has entries up to ${moved.lastIndex}`);
    for (let time = 1; time <= 6; time++) events.at(prng.integer(1, 100 * time), () => this.#claim(member, moved));
  }

  #claim({ id }: Member, moved: { readonly lastIndex: number; readonly lastTerm: number }): void {
    const { prng, members, nemesis } = this.#world;
    const running = members.filter(({ life }) => life?.serving);
    if (running.length === 0 || !nemesis.active) return;
    const { life } = prng.pick(running);
    const change = { type: 'update-address', id, address: `copy-of-${id}:1`, moved } as const;
    life!.api.enter(() => {
      life!.node.changeMembership(change, { timeoutMs: 500 }).then(
        () =>
          this.#world.attempt(() => this.#world.violation('one machine', `a copy has taken the place of member ${id}`)),
        (error: Error) => this.#world.note(() => `the copy of ${id} is refused: ${error.message}`),
      );
    });
  }
}
