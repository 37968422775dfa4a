/**
 * Models the masters as the volume lease depends on them: a log of states, a leader with a term, reads that need a
 * quorum, and lagging replicas. The consensus simulator checks that real masters behave this way.
 */
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../src/api/generated/types/storage-v1.ts';
import type { Prng } from '../../src/lib/prng.ts';
import type { EventQueue } from '../event-queue.ts';

export interface State {
  readonly nodes: Readonly<Record<string, Node>>;
  /** The only pod of the StatefulSet. */
  readonly pod: Pod | undefined;
  readonly attachments: readonly VolumeAttachment[];
}

/** Computes the next state. Returns undefined if a precondition fails, in which case nothing is written. */
export type Change = (state: State) => State | undefined;

export const masterCount = 3;
const ids = Array.from({ length: masterCount }, (_, id) => id);
const majority = (masterCount >> 1) + 1;
const pairOf = (a: number, b: number) => Math.min(a, b) * masterCount + Math.max(a, b);

export class Masters {
  readonly #queue: EventQueue;
  readonly #prng: Prng;
  /** One state for each commit. */
  readonly #states: State[];
  readonly #applied = ids.map(() => 0);
  readonly #pausedUntilMs = ids.map(() => 0);
  /** The pairs of masters that are partitioned from each other. */
  readonly #cuts = new Set<number>();
  /** For each master, the term in which it believes it is the leader. */
  readonly beliefs: (number | undefined)[] = ids.map(() => undefined);
  #leader = 0;
  #term = 1;
  /** An injected bug: reads do not wait for a quorum. */
  readsAtOnce = false;
  /** Whether operations occasionally take seconds. */
  isSlow = true;
  /** Called after each commit. */
  onCommit: (before: State, now: State) => void = () => {};

  constructor(queue: EventQueue, prng: Prng, first: State) {
    this.#queue = queue;
    this.#prng = prng;
    this.#states = [first];
    this.beliefs[0] = 1;
    for (const id of ids) this.#follow(id);
  }

  get newest(): State {
    return this.#states.at(-1)!;
  }

  /** Returns the state that this replica has applied. */
  known(id: number): State {
    return this.#states[this.#applied[id]!]!;
  }

  cut(a: number, b: number): void {
    this.#cuts.add(pairOf(a, b));
  }

  heal(): void {
    this.#cuts.clear();
    this.#pausedUntilMs.fill(0);
  }

  pause(id: number, forMs: number): void {
    this.#pausedUntilMs[id] = this.#queue.nowMs + forMs;
  }

  /** Calls `run` as soon as the master is not paused. */
  on(id: number, run: () => void): void {
    const leftMs = this.#pausedUntilMs[id]! - this.#queue.nowMs;
    if (leftMs > 0) this.#queue.at(leftMs, () => this.on(id, run));
    else run();
  }

  isRunning(id: number): boolean {
    return this.#pausedUntilMs[id]! <= this.#queue.nowMs;
  }

  reaches(a: number, b: number): boolean {
    return a === b || (this.isRunning(a) && this.isRunning(b) && !this.#cuts.has(pairOf(a, b)));
  }

  /**
   * Elects a master that can reach a quorum, if there is one. A deposed leader keeps believing that it leads for up to
   * 20 seconds.
   */
  elect(): void {
    const able = ids.filter((id) => this.#hasMajority(id));
    if (able.length === 0) return;
    const old = this.#leader;
    this.#leader = this.#prng.pick(able);
    this.#term++;
    // A new leader first applies all committed states.
    this.#applied[this.#leader] = this.#states.length - 1;
    this.beliefs[this.#leader] = this.#term;
    if (old === this.#leader) return;
    this.#queue.at(this.#prng.integer(0, 20_000), () => {
      if (this.#leader !== old) this.beliefs[old] = undefined;
    });
  }

  /**
   * Commits a change through the master `from`. If `term` is given, the change applies only in that term. `done`
   * receives whether it was written, and is never called if the outcome is unknown.
   */
  commit(from: number, term: number | undefined, change: Change, done: (written: boolean) => void = () => {}): void {
    this.#queue.at(this.#delayMs(), () => {
      if (!this.#isLed(from)) return;
      const next = term === undefined || term === this.#term ? change(this.newest) : undefined;
      if (next) {
        const before = this.newest;
        this.#states.push(next);
        this.onCommit(before, next);
      }
      this.#queue.at(this.#delayMs(), () => this.on(from, () => done(next !== undefined)));
    });
  }

  /**
   * Performs a linearizable read: the state is at least as new as it was at the call, and `done` is never called
   * without a quorum. The injected bug `readsAtOnce` breaks both guarantees.
   */
  read(from: number, done: (state: State) => void): void {
    if (this.readsAtOnce) {
      done(this.known(from));
      return;
    }
    this.#queue.at(this.#delayMs(), () => {
      if (!this.#isLed(from)) return;
      const index = this.#states.length - 1;
      this.#queue.at(this.#delayMs(), () =>
        this.on(from, () => {
          this.#applied[from] = Math.max(this.#applied[from]!, index);
          done(this.known(from));
        }),
      );
    });
  }

  #isLed(from: number): boolean {
    return this.isRunning(from) && this.reaches(from, this.#leader) && this.#hasMajority(this.#leader);
  }

  #hasMajority(id: number): boolean {
    let reached = 0;
    for (const other of ids) if (this.reaches(id, other)) reached++;
    return this.isRunning(id) && reached >= majority;
  }

  #follow(id: number): void {
    if (this.#isLed(id)) this.#applied[id] = this.#states.length - 1;
    this.#queue.at(this.#prng.integer(10, 800), () => this.#follow(id));
  }

  /** Returns a delay that is usually a few milliseconds. */
  #delayMs(): number {
    return this.isSlow && this.#prng.chance(0.03) ? this.#prng.integer(0, 4_000) : this.#prng.integer(1, 20);
  }
}
