/**
 * Decides when to take the next snapshot: after a number of entries or bytes. A snapshot writes the whole state however
 * little has changed, so both limits grow with the state, by the same factor. The byte limit grows to twice the state's
 * size, capped at four times its configured value, but is always at least half the state's size. This bounds both the
 * write amplification and the replay at startup.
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

  /** Called when a snapshot starts or has been restored. Later entries count towards the next one. */
  restart(): void {
    this.#entries = 0;
    this.#bytes = 0;
  }

  get stateBytes(): number {
    return this.#stateBytes;
  }

  /** Records the size of the snapshot that was last written or read. */
  measured(stateBytes: number): void {
    this.#stateBytes = stateBytes;
  }
}
