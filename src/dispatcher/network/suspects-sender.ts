/**
 * Sends one agent the list of nodes to avoid. While the stream is blocked it waits, then sends only the latest list.
 */

interface SuspectsCall {
  readonly writableNeedDrain: boolean;
  write(response: { suspects: { nodes: string[] } }): boolean;
  once(event: 'drain', listener: () => void): unknown;
}

export class SuspectsSender {
  readonly #call: SuspectsCall;
  readonly #current: () => readonly string[];
  #waits = false;

  constructor(call: SuspectsCall, current: () => readonly string[]) {
    this.#call = call;
    this.#current = current;
  }

  tell(): void {
    if (this.#waits) return;
    if (!this.#call.writableNeedDrain) {
      this.#call.write({ suspects: { nodes: [...this.#current()] } });
      return;
    }
    this.#waits = true;
    this.#call.once('drain', () => {
      this.#waits = false;
      this.tell();
    });
  }
}
