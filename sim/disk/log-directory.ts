/**
 * Replaces `src/raft/log-directory.ts` and its database with a simulated disk. Upgrades of the on-disk layout are not
 * simulated.
 */
import type { Change, LogDatabase, Row } from '../../src/raft/log-database.ts';
import type { Disk } from './disk.ts';
import { mounted } from './mounted.ts';

const text = (key: Buffer): string => key.toString('latin1');

class SimulatedDatabase implements Pick<LogDatabase, 'getMany' | 'range' | 'write'> {
  readonly #disk: Disk = mounted().disk;

  async getMany(keys: Buffer[]): Promise<(Buffer | undefined)[]> {
    return keys.map((key) => this.#disk.get(text(key)));
  }

  range(start: Buffer, end: Buffer, limit: number): Row[] {
    const found = this.#disk.scan(text(start), text(end), limit);
    return found.map(([key, value]) => ({ key: Buffer.from(key, 'latin1'), value }));
  }

  write(changes: readonly Change[]): void {
    const operations = changes.map(({ key, value }) => ({ key: text(key), value: value && Buffer.from(value) }));
    this.#disk.syncTo(this.#disk.put(operations));
  }
}

export class LogDirectory {
  readonly db = new SimulatedDatabase();

  async upgrade(): Promise<void> {}

  close(): void {}
}
