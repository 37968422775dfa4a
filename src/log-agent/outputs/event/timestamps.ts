/**
 * Formats nanoseconds since 1970 as RFC 3339 with nine fractional digits. It caches the last second, which consecutive
 * events usually share.
 */
const second = 1_000_000_000n;

export class Timestamps {
  #secondNs = -second;
  #text = '';

  of(timeNs: bigint): string {
    let nanoseconds = Number(timeNs - this.#secondNs);
    if (nanoseconds < 0 || nanoseconds >= 1e9) {
      const seconds = timeNs / second;
      // Do this before updating the cached second, because it throws for an out-of-range time.
      this.#text = new Date(Number(seconds) * 1000).toISOString().slice(0, -4);
      this.#secondNs = seconds * second;
      nanoseconds = Number(timeNs - this.#secondNs);
    }
    return `${this.#text}${String(nanoseconds).padStart(9, '0')}Z`;
  }
}
