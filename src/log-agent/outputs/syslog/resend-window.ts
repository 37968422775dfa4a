/**
 * Keeps the data written to a syslog connection that the server may not have read when the connection ends. Syslog has
 * no acknowledgments, so that data is resent: a duplicate can be recognized by its ID, but a gap would go unnoticed.
 */

/** By default, Linux buffers up to about 4 MiB at the sender and 6 MiB at the receiver. */
const maxBytes = 10 << 20;
/** TCP gives up on a silent server after about 15 minutes. */
const maxAgeMs = 20 * 60_000;
/** After an orderly close, the server is assumed to have read everything except the data that crossed its FIN. */
const crossingMs = 5_000;
/** A message that makes the server disconnect must not be resent forever. */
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

  /**
   * Returns the chunks to resend. `isOrderly` means that the connection ended with the server's FIN, not a reset or
   * timeout.
   */
  inDoubt(endedMs: number, isOrderly: boolean): Chunk[] {
    const sinceMs = endedMs - (isOrderly ? crossingMs : maxAgeMs);
    return this.#written
      .filter(({ atMs, resends }) => atMs >= sinceMs && resends < maxResends)
      .map(({ frames, resends }) => ({ frames, resends: resends + 1 }));
  }
}
