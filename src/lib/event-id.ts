/**
 * Generates Event name suffixes in Kubernetes' format: nanoseconds since 1970 in hexadecimal. Event timestamps have
 * only second precision, but lists are sorted by name, so strictly increasing suffixes keep an object's events in
 * order.
 */
export class EventIds {
  #lastNs = 0n;

  next(nowMs: number): string {
    const ns = BigInt(Math.trunc(nowMs)) * 1_000_000n;
    this.#lastNs = ns > this.#lastNs ? ns : this.#lastNs + 1n;
    return this.#lastNs.toString(16).padStart(16, '0');
  }
}
