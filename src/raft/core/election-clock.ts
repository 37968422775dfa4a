/**
 * The election timer. Each term draws a random timeout between a lower and an upper bound. Both bounds grow where the
 * configured ones would depose a healthy leader: with the measured round-trip times (round-trips.ts), and with the
 * longest recent silence after which the leader resumed, as happens on an overloaded machine.
 *
 * Heartbeats do not touch the disk, so a slow disk does not delay the detection of a dead leader. Votes do, so a member
 * that takes part in an election postpones its timeout.
 */
import { adaptedElectionTicks, roundTripsPerElection } from './round-trips.ts';

/** The timeout is stretched to this multiple of the longest recent silence, within the limit of `maxSilenceStretch`. */
const silenceFactor = 2;
/** The maximum factor by which silences stretch the timeout, so that a dead leader is still detected. */
const maxSilenceStretch = 6;
/** The longest silence is remembered for one to two periods of this many ticks. */
const silencePeriod = 3_000;

export class ElectionClock {
  readonly #configured: readonly [number, number];
  #elapsed = 0;
  /** An earlier deadline set by `hurry`, in elapsed ticks. */
  #earlyDeadline = Number.POSITIVE_INFINITY;
  /** The position of this term's timeout within `range`, from 0 to 1. */
  #fraction = 0;
  /** Ticks added to the timeout. */
  #postponed = 0;
  #age = 0;
  /** The longest silence in the current period, and in the previous one. */
  #longestSilence = 0;
  #longestSilenceBefore = 0;
  /** The current lower and upper bounds of the timeout. */
  range: readonly [number, number];

  constructor(configured: readonly [number, number]) {
    this.#configured = configured;
    this.range = configured;
  }

  tick(roundTripTicks: number): void {
    this.#elapsed++;
    if (++this.#age % silencePeriod === 0) {
      this.#longestSilenceBefore = this.#longestSilence;
      this.#longestSilence = 0;
    }
    const silence = silenceFactor * Math.max(this.#longestSilence, this.#longestSilenceBefore);
    const needed = Math.max(
      roundTripTicks * roundTripsPerElection,
      Math.min(silence, maxSilenceStretch * this.#configured[0]),
    );
    this.range = adaptedElectionTicks(this.#configured, needed);
  }

  /** Records a message from the current leader and restarts the timer. */
  heard(): void {
    this.#longestSilence = Math.max(this.#longestSilence, this.#elapsed);
    this.restart();
  }

  /**
   * Restarts the timer for a new term or election attempt. `fraction` is a random number from 0 to 1 that selects the
   * timeout within `range`.
   */
  redraw(fraction: number): void {
    this.restart();
    this.#fraction = fraction;
  }

  /** Called when a new leader is heard, a vote is granted or an election attempt starts. */
  restart(): void {
    this.#elapsed = 0;
    this.#postponed = 0;
    this.#earlyDeadline = Number.POSITIVE_INFINITY;
  }

  /** Makes the timer expire within `ticks`, unless it is restarted first. */
  hurry(ticks: number): void {
    this.#earlyDeadline = Math.min(this.#earlyDeadline, this.#elapsed + ticks);
  }

  /**
   * Makes the timer expire one timeout plus `ticks` from now. Unlike a restart, this does not make a silent leader
   * {@link fresh}.
   */
  postpone(ticks: number): void {
    this.#postponed = this.#elapsed + ticks;
    this.#earlyDeadline = Number.POSITIVE_INFINITY;
  }

  /** Restarts the timer if `hurry` has set an early deadline, which cancels that deadline. */
  relax(): void {
    if (this.#earlyDeadline !== Number.POSITIVE_INFINITY) this.restart();
  }

  get expired(): boolean {
    const [low, high] = this.range;
    const timeout = low + Math.floor(this.#fraction * (high - low + 1));
    return this.#elapsed >= Math.min(this.#earlyDeadline, this.#postponed + timeout);
  }

  /**
   * Whether less than the minimum timeout has passed since the timer was restarted. During that time, a leader is
   * presumed alive (dissertation, 9.6).
   */
  get fresh(): boolean {
    return this.#elapsed < this.range[0];
  }
}
