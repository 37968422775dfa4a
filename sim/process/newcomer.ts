/**
 * A member without data, before it starts Raft. It queries its peers for an existing cluster and applies the same rules
 * as `src/server/repair`.
 */
import { planFounding, type Standing } from '../../src/raft/founding.ts';
import { takeInAnew } from '../../src/raft/take-in.ts';
import type { RaftPeer } from '../../src/raft/types.ts';
import { call } from '../clients/connection.ts';
import type { World } from '../world.ts';
import type { Member } from './member.ts';

const longestWayMs = 10;

export class Newcomer {
  readonly #member: Member;
  readonly #world: World;
  readonly #peer: RaftPeer;
  #ended = false;

  constructor(member: Member) {
    this.#member = member;
    this.#world = member.world;
    this.#peer = member.peer;
    this.#ask();
  }

  /** This member's response to other members without data. */
  get standing(): Standing {
    return { type: 'blank', peer: this.#peer };
  }

  /** Called when the member's process exits. */
  end(): void {
    this.#ended = true;
  }

  #later(act: () => void): void {
    const { events, prng } = this.#world;
    events.at(prng.integer(1, longestWayMs), () => {
      if (!this.#ended) act();
    });
  }

  #ask(): void {
    const { id } = this.#member;
    const answers = new Map<number, Standing>();
    const others = this.#world.peers.filter((peer) => peer.id !== id);
    for (const { id: other } of others)
      this.#later(() => {
        answers.set(other, this.#standingOf(other));
        if (answers.size === others.length) this.#decide(answers);
      });
  }

  #standingOf(id: number): Standing {
    const { network } = this.#world;
    const other = this.#world.member(id)!;
    if (network.isCut(id, this.#member.id) || network.isCut(this.#member.id, id)) return { type: 'silent' };
    if (other.newcomer) return other.newcomer.standing;
    if (!other.life?.serving) return { type: 'silent' };
    return { type: 'begun', members: other.life.node.members() };
  }

  #decide(answers: ReadonlyMap<number, Standing>): void {
    const plan = planFounding(this.#peer, answers);
    if (plan.type === 'begin') {
      this.#world.note(() => `member ${this.#member.id} begins a cluster with {${plan.members.map(({ id }) => id)}}`);
      this.end();
      this.#member.begin(plan.members);
    } else if (plan.type === 'lost') this.#join();
    else this.#later(() => this.#ask());
  }

  /** Requests readmission from any running member. */
  #join(): void {
    const running = this.#world.members.filter(({ life }) => life?.serving);
    if (running.length === 0) {
      this.#later(() => this.#ask());
      return;
    }
    const options = { timeoutMs: 800 };
    call(
      this.#world,
      this.#world.prng.pick(running),
      1_700,
      ({ node }) => takeInAnew(node, this.#peer, options),
      (answer) => {
        if (this.#ended) return;
        if (answer.type !== 'answer') {
          this.#later(() => this.#join());
          return;
        }
        this.#world.note(() => `member ${this.#member.id} is taken in anew`);
        this.end();
        this.#member.joins = true;
        this.#member.begin();
      },
    );
  }
}
