/** What a master's ports need of its serving state (`src/server/serving/serving-state.ts`). */
export interface Serving {
  /** Why this master's replica may be stale. Undefined while it may serve watches. */
  staleReason(): string | undefined;
  /** Aborts when the replica may be stale, and is already aborted while it is. Take a new one for each watch. */
  watchSignal(): AbortSignal;
  /** Calls the listener after every change of state, until the returned function is called. */
  onChange(listener: () => void): () => void;
}
