/**
 * Admits one incoming snapshot transfer at a time, preferring the latest transfer of the newest leader. A deposed
 * leader may keep sending for minutes, and a broken stream may still look open here when its sender reconnects.
 */
export interface IncomingSnapshot {
  /** The sender's term as leader. */
  readonly term: number;
  /** Called when another transfer preempts this one, which must then end promptly. */
  readonly giveUp: () => void;
}

interface Place extends IncomingSnapshot {
  readonly ended: Promise<void>;
}

export class IncomingSnapshots {
  #current: Place | undefined;

  /**
   * Waits for earlier transfers to end, and resolves with the function to call when this one ends. Resolves with
   * undefined if a newer leader's transfer is in progress.
   */
  async take(incoming: IncomingSnapshot): Promise<(() => void) | undefined> {
    const before = this.#current;
    if (before && before.term > incoming.term) return undefined;
    const { promise: over, resolve } = Promise.withResolvers<void>();
    const place: Place = { ...incoming, ended: Promise.all([over, before?.ended]).then(() => undefined) };
    this.#current = place;
    before?.giveUp();
    await before?.ended;
    return () => {
      if (this.#current === place) this.#current = undefined;
      resolve();
    };
  }
}
