import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { LogRecord } from '../record.ts';
import { Spool } from './spool.ts';

const source = { kind: 'event', node: 'n', labels: {}, annotations: {} } as const;
const record = (text: string): LogRecord => ({ source, id: '1', timeNs: 1n, stream: '', text, fields: {} });

// Mounting a small file system needs root.
test.skipIf(process.getuid?.() !== 0)(
  'on a full disk, a record is refused with ENOSPC, and every accepted record is stored whole',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'trimast-spool-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', folder]);
    const spool = new Spool(join(folder, 'event'), { mayDelete: async () => true });
    try {
      writeFileSync(join(folder, 'filler'), Buffer.alloc(30_000));
      const kept: string[] = [];
      const add = (text: string) => spool.add([record(text)]).then(() => kept.push(text));
      const outcomes = await Promise.allSettled(['a', 'b', 'c', 'd', 'e'].map((letter) => add(letter.repeat(9_000))));
      expect(outcomes.at(-1)).toMatchObject({ status: 'rejected', reason: { code: 'ENOSPC' } });
      rmSync(join(folder, 'filler'));
      await add('there is room again');
      const lines = readFileSync(join(folder, 'event/0.log'), 'utf8').split('\n');
      for (const text of kept) expect(lines.some((line) => /^\d{4}-/.test(line) && line.includes(text))).toBe(true);
      expect(kept.length).toBeGreaterThan(1);
    } finally {
      await spool.close();
      execFileSync('umount', [folder]);
      rmSync(folder, { recursive: true });
    }
  },
);
