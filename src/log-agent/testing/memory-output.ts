/** An in-memory output that can simulate an unreachable receiver. */
import { type LogOutput, OutputError } from '../outputs/output.ts';
import type { LogRecord } from '../record.ts';

export class MemoryOutput implements LogOutput {
  readonly records: LogRecord[] = [];
  isAway = false;
  #changed = Promise.withResolvers<void>();

  async send(records: readonly LogRecord[]): Promise<void> {
    if (this.isAway) throw new OutputError('memory: nobody listens there', { isTemporary: true, retryAfterMs: 20 });
    this.records.push(...records);
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  async close(): Promise<void> {}

  get texts(): string[] {
    return this.records.map(({ text }) => text);
  }

  /** Resolves when at least `count` records have arrived. */
  async received(count: number): Promise<void> {
    while (this.records.length < count) await this.#changed.promise;
  }
}
