/**
 * Iterates over the messages of a call with backpressure: the next one is read only after the previous one was
 * consumed.
 */
import type { Call } from './call.ts';

export class CallMessages {
  readonly #call: Call;
  readonly #inbox: Uint8Array[] = [];
  #complete = false;
  #broken: Error | undefined;
  #wake: () => void = () => undefined;

  /** Must be constructed in the call's handler, before any message can arrive. */
  constructor(call: Call) {
    this.#call = call;
    call.onMessage = (message) => {
      this.#inbox.push(message);
      call.pause();
      this.#wake();
    };
    call.onHalfClose = () => {
      this.#complete = true;
      this.#wake();
    };
    call.onCancel = () => this.abort(new Error('the call was aborted'));
  }

  /** Makes the iterator throw `error`. */
  abort(error: Error): void {
    this.#broken ??= error;
    this.#wake();
  }

  /**
   * Finishes after the client's last message.
   *
   * @throws the error passed to {@link abort}, or Error if the call is cancelled.
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      if (this.#broken) throw this.#broken;
      const next = this.#inbox.shift();
      if (next) {
        yield next;
        continue;
      }
      if (this.#complete) return;
      const more = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#call.resume();
      await more;
    }
  }
}
