/**
 * The interface through which a master's listeners learn whether its replica is current enough to serve watches
 * (`src/server/serving/serving-state.ts`).
 */
export interface Serving {
  /** Returns why this master's replica may be stale, or undefined while it may serve watches. */
  staleReason(): string | undefined;
  /**
   * Returns a signal that aborts when the replica may have become stale, or is already aborted if it may be stale now.
   * Get a new signal for each watch.
   */
  watchSignal(): AbortSignal;
  /** Calls the listener after every change of state, until the returned function is called. */
  onChange(listener: () => void): () => void;
}
