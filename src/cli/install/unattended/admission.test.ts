import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createPresharedToken } from '../../../server/join/preshared-token.ts';
import { MachinePaths } from '../machine-paths.ts';
import { type Admission, admitHosts, beginAdmission, isAdmitting } from './admission.ts';

const endsMs = Date.now() + 3_600_000;
const [masterToken, workerToken] = [createPresharedToken('master', endsMs), createPresharedToken('worker', endsMs)];
const masters = ['10.0.0.11', '10.0.0.12'];
let paths: MachinePaths;
let valid: Set<string>;
let lines: string[];

beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-admission-')));
  mkdirSync(paths.configDir, { recursive: true });
  beginAdmission(paths);
  [valid, lines] = [new Set(), []];
});
afterEach(() => rmSync(paths.root, { recursive: true, force: true }));

function admit(voters: readonly string[], change: Partial<Admission> = {}): Promise<void> {
  const cluster: Admission['cluster'] = {
    voters: async () => voters,
    tokens: async () => [...valid],
    register: async ({ id }) => void valid.add(id),
    revoke: async (id) => void valid.delete(id),
  };
  const wait = { pause: (reason: string) => Promise.reject(new Error(reason)) };
  const print = (text: string) => void lines.push(text);
  return admitHosts({
    paths,
    cluster,
    masters,
    masterToken,
    workerToken,
    wait,
    progress: { line: print, done: print },
    ...change,
  });
}

test('the worker token becomes valid only when all masters vote, and the master token is revoked then', async () => {
  await expect(admit(['10.0.0.11'])).rejects.toThrow('not voting yet: 10.0.0.12');
  expect([[...valid], isAdmitting(paths)]).toEqual([[masterToken.id], true]);
  await admit(masters);
  expect([[...valid], isAdmitting(paths)]).toEqual([[workerToken.id], false]);
});

test('a repeated command does not register a revoked token again', async () => {
  await expect(admit([])).rejects.toThrow('not voting yet');
  valid.clear();
  await expect(admit([])).rejects.toThrow('not voting yet');
  expect([...valid]).toEqual([]);
  expect(lines.at(-1)).toContain('is not registered again');
});

test('a corrected file finishes the phase, which revokes the master token of the earlier file too', async () => {
  await expect(admit(masters, { masters: [...masters, '10.0.0.31'] })).rejects.toThrow('not voting yet: 10.0.0.31');
  await admit(masters, { masterToken: createPresharedToken('master', endsMs), workerToken: undefined });
  expect([...valid]).toEqual([]);
});
