/**
 * What was written to a syslog connection and may not have been read when it ends. Syslog has no acknowledgements, so
 * this is sent again: a duplicate has an ID, whereas a gap would go unnoticed.
 */

/** Linux buffers at most 4 MiB at the sender and 6 MiB at the receiver. */
const maxBytes = 10 << 20;
/** TCP gives a silent server up after about 15 minutes. */
const maxAgeMs = 20 * 60_000;
/** A server that closes in order has read all that had arrived, so only what crossed its FIN is in doubt. */
const crossingMs = 5_000;
/** A message that makes the server hang up must not come back for ever. */
const maxResends = 3;

export interface Chunk {
  readonly frames: Buffer;
  readonly resends: number;
}

export class ResendWindow {
  #written: (Chunk & { readonly atMs: number })[] = [];
  #bytes = 0;

  add(chunk: Chunk, nowMs: number): void {
    this.#written.push({ ...chunk, atMs: nowMs });
    this.#bytes += chunk.frames.length;
    for (let oldest = this.#written[0]; oldest; oldest = this.#written[0]) {
      if (this.#bytes - oldest.frames.length < maxBytes && nowMs - oldest.atMs < maxAgeMs) break;
      this.#bytes -= this.#written.shift()!.frames.length;
    }
  }

  /** `isOrderly`: the connection ended with the server's FIN, not with a reset or a timeout. */
  inDoubt(endedMs: number, isOrderly: boolean): Chunk[] {
    const sinceMs = endedMs - (isOrderly ? crossingMs : maxAgeMs);
    return this.#written
      .filter(({ atMs, resends }) => atMs >= sinceMs && resends < maxResends)
      .map(({ frames, resends }) => ({ frames, resends: resends + 1 }));
  }
}
