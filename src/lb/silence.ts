/**
 * Measures how long a backend has sent neither a health check response nor data on any connection. This distinguishes a
 * busy backend from a dead one.
 */
export class Silence {
  #sinceMs: number | undefined;

  heard(): void {
    this.#sinceMs = undefined;
  }

  /**
   * Records a health check without a response. Returns the milliseconds since the first such check after the backend
   * was last heard from.
   */
  unanswered(nowMs: number): number {
    this.#sinceMs ??= nowMs;
    return nowMs - this.#sinceMs;
  }
}
