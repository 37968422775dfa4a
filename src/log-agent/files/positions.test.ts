import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Positions } from './positions.ts';

const first = '12:2026-01-02T03:04:05.1Z';
let folder: string;
let path: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'positions-'));
  path = join(folder, 'positions.jsonl');
});
afterEach(() => rmSync(folder, { recursive: true }));

describe('Positions', () => {
  it('reads a version 1 file, ignoring a line truncated by a kill', () => {
    copyFileSync(join(import.meta.dirname, 'testdata/positions-1.jsonl'), path);
    const positions = new Positions(path);
    expect(positions.get('kube-system/all', first)).toEqual({ stdout: 300, stderr: 290 });
    expect(positions.get('shop/own', first)).toEqual({ stdout: 50, stderr: 50 });
    expect(positions.get('kube-system/all', '13:2026-01-02T03:04:06.2Z')).toBeUndefined();
    expect(positions.gaps('kube-system/all').map(([, { lines }]) => lines)).toEqual([3]);
    positions.close();
  });

  it('after a kill, the position of a deleted file stays removed, but an unreported gap is kept until it is cleared', () => {
    const gap = {
      lines: 2,
      from: 'a',
      to: 'b',
      source: { kind: 'container', node: 'n', labels: {}, annotations: {} },
    } as const;
    const killed = new Positions(path);
    killed.set('p', [
      [first, { stdout: 1, stderr: 2 }],
      ['other', { stdout: 3, stderr: 3, gap }],
    ]);
    killed.forget(first);
    killed.forget('other');
    const next = new Positions(path);
    expect(next.get('p', first)).toBeUndefined();
    expect(next.gaps('p')).toEqual([['other', gap]]);
    next.set('p', [['other', undefined]]);
    expect(next.isEmpty).toBe(true);
    killed.close();
    next.close();
    expect(readFileSync(path, 'utf8').split('\n')[0]).toBe('{"version":1}');
  });

  // Mounting a small file system needs root.
  it.skipIf(process.getuid?.() !== 0)('keeps working while the disk is full, and saves everything afterwards', () => {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', folder]);
    const errors: unknown[] = [];
    const positions = new Positions(path, (error) => errors.push(error));
    try {
      expect(() => writeFileSync(join(folder, 'filler'), Buffer.alloc(100_000))).toThrow('ENOSPC');
      positions.set('p', [['long'.repeat(2_000), { stdout: 1, stderr: 1 }]]);
      positions.setNote('p', 'drops', 7);
      rmSync(join(folder, 'filler'));
      positions.set('p', [[first, { stdout: 2, stderr: 2 }]]);
      const next = new Positions(path);
      next.close();
      expect([errors.length, next.files('p').length, next.notes.get('p')?.get('drops')]).toEqual([1, 2, 7]);
    } finally {
      positions.close();
      execFileSync('umount', [folder]);
    }
  });

  it('refuses a file of a newer version and leaves it unchanged', () => {
    writeFileSync(path, '{"version":2}\n');
    expect(() => new Positions(path)).toThrow('install the newer agent');
    expect(readFileSync(path, 'utf8')).toBe('{"version":2}\n');
  });
});
