/**
 * Checks liveness under lasting faults. Disks and links are slow from the start. The cluster must elect a leader, keep
 * it, and resume writes within a deadline after one more fault, without any healing.
 */
import { Prng } from '../src/lib/prng.ts';
import { call } from './clients/connection.ts';
import { calmNetwork } from './network.ts';
import type { Member } from './process/member.ts';
import { quietNemeses, type Scenario } from './scenario.ts';
import type { World } from './world.ts';

export const fsyncsMs: readonly number[] = [1, 50, 250, 1_000];
export const roundTripsMs: readonly number[] = [0, 40, 150];

/**
 * The faults that hit the leader. A `deaf` leader receives nothing, and a `mute` one can send nothing. `black-hole`
 * drops its large packets, and `transfer` makes it transfer leadership.
 */
const strikes = ['kill', 'freeze', 'deaf', 'mute', 'black-hole', 'transfer'] as const;

export interface Lasting {
  readonly replicas: number;
  readonly fsyncMs: number;
  readonly roundTripMs: number;
  readonly strike: (typeof strikes)[number];
  /**
   * The minimum time that the cluster runs before the fault. No election may occur meanwhile, unless `disks` is
   * `mixed`.
   */
  readonly steadyMs: number;
  /**
   * `mixed`: some disks are fast. `sudden`: all disks are fast until the fault, so no member has measured their
   * latency.
   */
  readonly disks: 'equal' | 'mixed' | 'sudden';
}

const everySeeds = 10;
/** The time that a leader needs to notice that it cannot commit, in addition to disk and link latency. */
const stallMs = 2_500;

export function drawLasting(seed: number): Lasting | undefined {
  if (seed % everySeeds !== 0) return undefined;
  const prng = new Prng(seed ^ 0x1a57);
  return {
    replicas: prng.pick([1, 3, 3, 3, 3, 5]),
    // Includes 1.5 seconds, because a disk write that takes longer than one second can count as a stall.
    fsyncMs: prng.pick([...fsyncsMs, 1_500]),
    roundTripMs: prng.pick(roundTripsMs),
    strike: prng.pick(strikes),
    steadyMs: prng.pick([500, 4_000]),
    disks: prng.pick(['equal', 'equal', 'mixed', 'sudden']),
  };
}

/**
 * Returns the promised maximum write outage after the leader is killed or frozen, if all disks are equally slow. Other
 * cases are allowed at least twice as long.
 */
export function failoverLimitMs({ fsyncMs, roundTripMs }: Pick<Lasting, 'fsyncMs' | 'roundTripMs'>): number {
  return 1_000 + 10 * (fsyncMs + roundTripMs);
}

/**
 * Returns the scenario with realistic limits, without the usual clients, and with no faults other than the lasting
 * ones.
 */
export function lastingScenario(drawn: Scenario, { replicas }: Lasting): Scenario {
  return {
    ...drawn,
    replicas,
    network: { ...calmNetwork, maxDelayMs: 1 },
    nemeses: quietNemeses,
    limits: { maxMessageBytes: 1 << 20, maxInflightMessages: 64 },
    snapshotEveryEntries: 1_000,
    keptEntries: 500,
    valuesOnDisk: false,
    clients: 0,
    leaseHolders: 0,
    clockSkew: 1,
    diskDelayMs: 1,
    borderDelayMs: 0,
  };
}

export class LastingRun {
  readonly #world: World;
  readonly #lasting: Lasting;
  /** For each member, when the newest acknowledged write through it was sent. */
  readonly #sentMs = new Map<Member, number>();
  #writes = 0;

  constructor(world: World, lasting: Lasting) {
    this.#world = world;
    this.#lasting = lasting;
  }

  /**
   * Returns the time from the fault until a new write has succeeded through every member other than the struck leader.
   * Returns undefined if there is only one member, or no leader to strike.
   */
  run(): number | undefined {
    const world = this.#world;
    const { roundTripMs, strike, disks, replicas } = this.#lasting;
    const limitMs = failoverLimitMs(this.#lasting);
    world.note(() => `lasting faults: ${JSON.stringify(this.#lasting)}`);
    world.network.latencyMs = Math.max(0, roundTripMs / 2 - 1);
    if (disks !== 'sudden') this.#slowDisks();
    for (const member of world.members) this.#keepWriting(member);
    this.#expectWrites(world.members, 2 * limitMs, 'the first start');
    this.#expectSteady();
    const leader = world.members.find(({ life }) => life?.thread.loop?.core.role === 'leader');
    if (!leader || replicas === 1) return undefined;
    if (disks === 'sudden') this.#slowDisks();
    const others = world.members.filter((member) => member !== leader);
    this.#strike(leader, others, limitMs);
    const isPromised = disks === 'equal' && (strike === 'kill' || strike === 'freeze');
    const allowedMs = isPromised ? limitMs : 2 * limitMs + (strike === 'black-hole' ? stallMs : 0);
    const outageMs = this.#expectWrites(others, allowedMs, `"${strike}" of leader ${leader.id}`);
    if (strike === 'freeze') world.runFor(2 * limitMs - outageMs);
    if (strike === 'black-hole' && !world.runFor(allowedMs, () => leader.life?.node.health().problem !== undefined))
      world.violation('readiness', `member ${leader.id} gets no entries, but reports no problem`);
    return outageMs;
  }

  #slowDisks(): void {
    const { members, prng } = this.#world;
    const { fsyncMs, disks } = this.#lasting;
    for (const { disk } of members) disk.delayMs = disks === 'mixed' && prng.chance(0.5) ? 1 : fsyncMs;
  }

  #strike(leader: Member, others: readonly Member[], limitMs: number): void {
    const { network, events, prng } = this.#world;
    this.#world.note(() => `NEMESIS: "${this.#lasting.strike}" of leader ${leader.id}`);
    switch (this.#lasting.strike) {
      case 'kill':
        leader.crash();
        for (const other of others)
          events.at(network.latencyMs + prng.integer(2, 10), () =>
            other.onRaftLane(({ loop }) => loop?.peerGone(leader.id)),
          );
        break;
      case 'freeze':
        leader.pause(2 * limitMs);
        break;
      case 'deaf':
        for (const { id } of others) network.cut(id, leader.id);
        break;
      case 'mute':
        for (const { id } of others) network.cut(leader.id, id);
        break;
      case 'black-hole':
        network.blackHole = leader.id;
        break;
      case 'transfer':
        leader.onRaftLane(({ loop }) => loop?.transferLeadership(0));
        break;
    }
  }

  #expectSteady(): void {
    const world = this.#world;
    const { elections } = world.consensus;
    const hasProblem = ({ life }: Member) => life?.node.health().problem !== undefined;
    if (world.runFor(this.#lasting.steadyMs + world.prng.integer(0, 1_000), () => world.members.some(hasProblem)))
      world.violation('readiness', 'a member that is merely slow reports a problem');
    // Allows elections with mixed disks, because the leader may transfer leadership to a member with a faster disk.
    if (world.consensus.elections !== elections && this.#lasting.disks !== 'mixed')
      world.violation('stable leader', 'there was an election although nothing failed');
  }

  #expectWrites(members: readonly Member[], limitMs: number, after: string): number {
    const world = this.#world;
    const startMs = world.events.nowMs;
    if (!world.runFor(limitMs, () => members.every((member) => (this.#sentMs.get(member) ?? -1) >= startMs)))
      world.violation('liveness', `writes have not resumed ${limitMs} ms after ${after}`);
    return world.events.nowMs - startMs;
  }

  /** Sends writes through the member without waiting for earlier ones, so that slow disks are always busy. */
  #keepWriting(member: Member): void {
    const world = this.#world;
    if (!world.faults) return;
    const sentMs = world.events.nowMs;
    const success = [{ type: 'put', key: 'k2', value: Buffer.from(`lasting.${++this.#writes}`) } as const];
    call(
      world,
      member,
      30_000,
      ({ store }) => store.transact({ compare: [], success }),
      (answer) => {
        if (answer.type !== 'answer') return;
        world.acknowledged(answer.value.revision);
        this.#sentMs.set(member, Math.max(sentMs, this.#sentMs.get(member) ?? 0));
      },
    );
    world.events.at(world.prng.integer(50, 250 + this.#lasting.fsyncMs), () => this.#keepWriting(member));
  }
}
