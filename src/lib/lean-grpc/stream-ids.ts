/** Tracks the state of a connection's idle and closed streams (RFC 9113, section 5.1) in bounded memory. */

/**
 * The number of reset streams that are remembered individually. For older resets, only the highest stream ID is kept.
 */
const maxRememberedResets = 256;

export class StreamIds {
  #highest = 0;
  #reset: Set<number> | undefined;
  #highestForgotten = 0;

  opened(id: number): void {
    this.#highest = id;
  }

  /** Whether the client has not opened the stream yet. Even IDs belong to the server, which opens none. */
  isIdle(id: number): boolean {
    return id > this.#highest || id % 2 === 0;
  }

  resetHere(id: number): void {
    this.#reset ??= new Set();
    if (this.#reset.add(id).size <= maxRememberedResets) return;
    const [oldest] = this.#reset;
    this.#reset.delete(oldest!);
    this.#highestForgotten = Math.max(this.#highestForgotten, oldest!);
  }

  /** Whether this server may have reset the stream, in which case the client's frames may still be in flight. */
  mayBeResetHere(id: number): boolean {
    return id <= this.#highestForgotten || this.#reset?.has(id) === true;
  }
}
