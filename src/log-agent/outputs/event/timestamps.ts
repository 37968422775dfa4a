/** Nanoseconds since 1970 as RFC 3339 with all nine digits. Events come in order of time, so the second is mostly that of the one before. */
const second = 1_000_000_000n;

export class Timestamps {
  #secondNs = -second;
  #text = '';

  of(timeNs: bigint): string {
    let nanoseconds = Number(timeNs - this.#secondNs);
    if (nanoseconds < 0 || nanoseconds >= 1e9) {
      const seconds = timeNs / second;
      // First, because it throws for a time that is out of range.
      this.#text = new Date(Number(seconds) * 1000).toISOString().slice(0, -4);
      this.#secondNs = seconds * second;
      nanoseconds = Number(timeNs - this.#secondNs);
    }
    return `${this.#text}${String(nanoseconds).padStart(9, '0')}Z`;
  }
}
