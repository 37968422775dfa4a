/** A long step is reported at most this often. */
const reportIntervalMs = 5_000;

/** Prints a command's progress. A step's line starts with the time since this object was created. */
export class Progress {
  readonly #startedMs = performance.now();
  #printedMs = this.#startedMs;

  line(text: string): void {
    this.#printedMs = performance.now();
    process.stdout.write(`${text}\n`);
  }

  done(step: string): void {
    this.line(`  ${this.seconds().padStart(6)} s  ${step}`);
  }

  /** Reports a step's progress, but only if nothing was printed recently, so that quick steps stay quiet. */
  meanwhile(state: string): void {
    if (performance.now() - this.#printedMs >= reportIntervalMs) this.done(`... ${state}`);
  }

  seconds(): string {
    return ((performance.now() - this.#startedMs) / 1000).toFixed(2);
  }
}
