/** The states of the streams of a connection that are not open (RFC 9113, section 5.1), in bounded memory. */

/** Of older resets only the highest stream ID is kept. */
const maxRememberedResets = 256;

export class StreamIds {
  #highest = 0;
  #reset: Set<number> | undefined;
  #highestForgotten = 0;

  opened(id: number): void {
    this.#highest = id;
  }

  /** The client has not opened it. Even IDs are the server's, which opens none. */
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

  /** The client may have sent frames on such a stream before it learned of the reset. */
  mayBeResetHere(id: number): boolean {
    return id <= this.#highestForgotten || this.#reset?.has(id) === true;
  }
}
