/** Tracks the duration of synced writes on this member's disk, in ticks. */
const keptSamples = 5;

export class DiskLatency {
  readonly #samples: number[] = [];
  #isWriting = false;
  /** How long the write in progress has taken so far. */
  pending = 0;
  /** The median of the recent writes, so a single stall does not change it. */
  typical = 0;

  begin(): void {
    this.#isWriting = true;
  }

  tick(): void {
    if (this.#isWriting) this.pending++;
  }

  end(): void {
    const samples = this.#samples;
    samples.push(this.pending);
    if (samples.length > keptSamples) samples.shift();
    if (this.pending !== this.typical) this.typical = samples.toSorted((a, b) => a - b)[samples.length >> 1]!;
    this.#isWriting = false;
    this.pending = 0;
  }

  /** A conservative estimate for the next write. It reflects a sudden slowdown at once. */
  get expected(): number {
    return Math.max(this.typical, this.#samples.at(-1) ?? 0, this.pending);
  }
}
