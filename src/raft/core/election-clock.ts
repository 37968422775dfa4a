/**
 * When a member has waited long enough for a leader. Its timeout is drawn anew for every term between the shortest and the longest. Both grow
 * where the configured ones would end leaderships for nothing: with the measured round trips (round-trips.ts), and with the longest silence of
 * late after which a leader spoke again, as on a machine that has more to do than it can.
 *
 * Heartbeats do not touch the disk, so a slow disk does not delay the detection of a dead leader. Votes do: a member
 * that takes part in an election postpones its timeout.
 */
import { adaptedElectionTicks, roundTripsPerElection } from './round-trips.ts';

/** A silence twice as long as any of late is no accident. */
const silenceFactor = 2;
/** How far silences may stretch the timeouts. Who really is gone must be missed. */
const maxSilenceStretch = 6;
/** The longest silence counts for one to two such periods; in ticks. */
const silencePeriod = 3_000;

export class ElectionClock {
  readonly #configured: readonly [number, number];
  #elapsed = 0;
  /** It is over then at the latest. */
  #hurriedTo = Number.POSITIVE_INFINITY;
  /** Where between shortest and longest this term's timeout lies, from 0 to 1. */
  #fraction = 0;
  /** Added to the timeout. */
  #postponed = 0;
  #age = 0;
  /** In the present period and in the one before. */
  #longestSilence = 0;
  #longestSilenceBefore = 0;
  /** Shortest and longest at present. */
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

  /** The leader spoke that had spoken last. */
  heard(): void {
    this.#longestSilence = Math.max(this.#longestSilence, this.#elapsed);
    this.restart();
  }

  /** A new term, or a new try: `fraction` is random. */
  redraw(fraction: number): void {
    this.restart();
    this.#fraction = fraction;
  }

  /** A new leader spoke, a vote was given, or a try begins. */
  restart(): void {
    this.#elapsed = 0;
    this.#postponed = 0;
    this.#hurriedTo = Number.POSITIVE_INFINITY;
  }

  /** It is over in so many ticks at the latest, unless it begins anew before. */
  hurry(ticks: number): void {
    this.#hurriedTo = Math.min(this.#hurriedTo, this.#elapsed + ticks);
  }

  /** Expires one timeout plus `ticks` from now. Unlike a restart, this does not make a silent leader {@link fresh}. */
  postpone(ticks: number): void {
    this.#postponed = this.#elapsed + ticks;
    this.#hurriedTo = Number.POSITIVE_INFINITY;
  }

  /** If it was hurried, it begins anew instead. */
  relax(): void {
    if (this.#hurriedTo !== Number.POSITIVE_INFINITY) this.restart();
  }

  get expired(): boolean {
    const [low, high] = this.range;
    const timeout = low + Math.floor(this.#fraction * (high - low + 1));
    return this.#elapsed >= Math.min(this.#hurriedTo, this.#postponed + timeout);
  }

  /** Less than the shortest timeout has passed: a leader that was heard still counts (dissertation, 9.6). */
  get fresh(): boolean {
    return this.#elapsed < this.range[0];
  }
}
