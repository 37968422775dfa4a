/**
 * A lane is one thread of a simulated process: a serial queue of work with its own clock. Timers, immediates and disk
 * replies run in the lane that started them. A stalled lane postpones its work, except that of devices, and a dead lane
 * runs none.
 */
import type { EventQueue } from '../event-queue.ts';

export interface LaneOwner {
  readonly id: number;
  /** Called after every event loop turn of one of the owner's lanes. If a turn throws, `failed` receives the error. */
  afterTurn(lane: Lane): void;
  failed(lane: Lane, error: unknown): void;
}

/**
 * The skew of one process's clocks. Its monotonic clock may run fast or slow, but never backwards. Its wall clock also
 * has an offset.
 */
export interface SkewedClock {
  /** Milliseconds of this clock per millisecond of the simulation's global time. */
  rate: number;
  /** The offset of the wall clock from the true time. */
  wallOffsetMs: number;
}

/** The wall clock at the start of every run. */
export const startWallMs = 1_700_000_000_000;

let current: Lane | undefined;

/**
 * The tolerance for the end of a stall. Floating-point sums are inexact, so the remainder of a stall may be too small
 * to advance the clock.
 */
const roundingMs = 1e-6;

/** Once this many immediates are queued, further ones wait for the next turn. */
const maxImmediates = 100;

/** Returns the lane that is currently running, or undefined if none is. */
export function currentLane(): Lane | undefined {
  return current;
}

export class Lane {
  readonly owner: LaneOwner;
  readonly name: string;
  readonly #events: EventQueue;
  readonly #clock: SkewedClock;
  readonly #drain: () => void;
  #dead = false;
  #stalledUntilMs = 0;
  readonly #backlog: (() => void)[] = [];
  readonly #immediates: (() => void)[] = [];
  #lastImmediateMs = 0;
  /** Returns the delay of an immediate, which models other work on the event loop. */
  immediateLagMs: () => number = () => 0;

  constructor(owner: LaneOwner, name: string, events: EventQueue, clock: SkewedClock, drain: () => void) {
    this.owner = owner;
    this.name = name;
    this.#events = events;
    this.#clock = clock;
    this.#drain = drain;
  }

  get dead(): boolean {
    return this.#dead;
  }

  monotonicMs(): number {
    return this.#events.nowMs * this.#clock.rate;
  }

  wallMs(): number {
    return startWallMs + this.monotonicMs() + this.#clock.wallOffsetMs;
  }

  realMs(): number {
    return this.#events.nowMs;
  }

  /** Schedules `run` after `delayMs` of this lane's clock. */
  after(delayMs: number, run: () => void): void {
    this.at(delayMs / this.#clock.rate, run);
  }

  /** Schedules `run` after `delayMs` of the simulation's global time, regardless of this lane's clock rate. */
  at(delayMs: number, run: () => void): void {
    this.#events.at(delayMs, run, this);
  }

  /**
   * Schedules `run` like setImmediate, usually at the end of the current turn. It gets a turn of its own if this lane
   * is not running, if immediates lag, or if `maxImmediates` are queued.
   */
  soon(run: () => void): void {
    const nowMs = this.#events.nowMs;
    const atMs = Math.max(nowMs + this.immediateLagMs(), this.#lastImmediateMs);
    this.#lastImmediateMs = atMs;
    if (atMs === nowMs && current === this && this.#immediates.length < maxImmediates) this.#immediates.push(run);
    else this.at(atMs - nowMs, run);
  }

  /**
   * Schedules the work of one of the process's devices. It runs even while this lane is stalled, but not after the
   * process has died.
   */
  device(delayMs: number, run: () => void): void {
    this.#events.at(delayMs, () => this.#turn(run));
  }

  /** Runs `run` now, or after the stall ends. Calls run in order. */
  enter(run: () => void): void {
    if (this.#dead) return;
    if (this.#backlog.length === 0 && !this.stalled) {
      this.#turn(run);
      return;
    }
    this.#backlog.push(run);
    if (this.#backlog.length === 1) this.#wakeLater();
  }

  #wakeLater(): void {
    this.#events.at(Math.max(0, this.#stalledUntilMs - this.#events.nowMs), () => {
      while (this.#backlog.length > 0) {
        if (this.stalled) {
          this.#wakeLater();
          return;
        }
        const [run] = this.#backlog.splice(0, 1);
        this.#turn(run!);
      }
    });
  }

  #turn(run: () => void): void {
    if (this.#dead) return;
    const outer = current;
    current = this;
    try {
      run();
      this.#drain();
      while (this.#immediates.length > 0 && !this.#dead) {
        this.#immediates.shift()!();
        this.#drain();
      }
    } catch (error) {
      this.owner.failed(this, error);
    } finally {
      current = outer;
    }
    if (!this.#dead) this.owner.afterTurn(this);
  }

  stall(durationMs: number): void {
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#events.nowMs + durationMs);
  }

  get stalled(): boolean {
    return this.#stalledUntilMs - this.#events.nowMs > roundingMs;
  }

  kill(): void {
    this.#dead = true;
  }
}
