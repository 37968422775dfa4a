import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removeEmptyCniResults } from './cni-results.ts';

test('only the empty CNI result files of the given sandbox are removed', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cni-results-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = { 'trimast-ab-eth0': '', 'cni-loopback-ab-lo': '{}', 'trimast-abc-eth0': '' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  expect(await removeEmptyCniResults('ab', directory)).toBe(true);
  expect(readdirSync(directory).sort()).toEqual(['cni-loopback-ab-lo', 'trimast-abc-eth0']);
  expect(await removeEmptyCniResults('ab', directory)).toBe(false);
});

test('a CNI result file that holds only zeros counts as empty', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cni-results-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'trimast-ab-eth0'), Buffer.alloc(100));
  expect(await removeEmptyCniResults('ab', directory)).toBe(true);
});
