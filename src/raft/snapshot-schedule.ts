/**
 * When a member takes the next snapshot of its state: after so many entries or bytes. A snapshot writes the whole state, whatever has changed,
 * so a large state waits until the log is twice as large, up to four times the limits. A very large one waits until the log is half as
 * large. That bounds both what is written for each write of a client and what a start has to read. Pure.
 */
const maxFactor = 4;
const logToState = 2;
const logToLargeState = 0.5;

export interface SnapshotLimits {
  readonly everyEntries: number;
  readonly everyBytes: number;
}

export class SnapshotSchedule {
  readonly #limits: SnapshotLimits;
  #entries = 0;
  #bytes = 0;
  #stateBytes = 0;

  constructor(limits: SnapshotLimits) {
    this.#limits = limits;
  }

  applied(entries: number, bytes: number): void {
    this.#entries += entries;
    this.#bytes += bytes;
  }

  get due(): boolean {
    const { everyEntries, everyBytes } = this.#limits;
    const size = this.#stateBytes / everyBytes;
    const factor = Math.max(1, Math.min(maxFactor, size * logToState), size * logToLargeState);
    return this.#entries >= everyEntries * factor || this.#bytes >= everyBytes * factor;
  }

  /** A snapshot has begun: what is applied from now on counts for the next one. */
  restart(): void {
    this.#entries = 0;
    this.#bytes = 0;
  }

  get stateBytes(): number {
    return this.#stateBytes;
  }

  /** The whole state took this much as a snapshot, written or read. */
  measured(stateBytes: number): void {
    this.#stateBytes = stateBytes;
  }
}
