import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { secretHash } from '../../../server/join/join-token.ts';
import { createPresharedToken } from '../../../server/join/preshared-token.ts';
import { TokenRegistry } from '../../../server/join/token-registry.ts';
import { createMemoryStore } from '../../../store/testing/memory-proposer.ts';
import { MachinePaths } from '../machine-paths.ts';
import { type Admission, admitHosts, beginAdmission, isAdmitting } from './admission.ts';

const endsMs = Date.now() + 3_600_000;
const [masterToken, workerToken] = [createPresharedToken('master', endsMs), createPresharedToken('worker', endsMs)];
const masters = ['10.0.0.11', '10.0.0.12'];
let paths: MachinePaths;
let registry: TokenRegistry;
let lines: string[];

beforeEach(() => {
  paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-admission-')));
  mkdirSync(paths.configDir, { recursive: true });
  beginAdmission(paths, masters);
  [registry, lines] = [new TokenRegistry(createMemoryStore().store, { nowMs: Date.now }), []];
});
afterEach(() => rmSync(paths.root, { recursive: true, force: true }));

const valid = async () => (await registry.list()).map(({ id }) => id);
const warnings = () => lines.filter((line) => line.includes('Warning'));

/** The registration of the token `cutAt` fails before it reaches the cluster. */
function clusterOf(voters: readonly string[], cutAt?: string): Admission['cluster'] {
  return {
    voters: async () => voters,
    tokens: valid,
    register: async ({ secret, ...token }, isPending) => {
      if (token.id === cutAt && !isPending) throw new Error('power cut');
      await registry.register({ ...token, secretHash: secretHash(secret), proof: 'ab'.repeat(32), isPending });
    },
    revoke: (id) => registry.revoke(id),
  };
}

function admit(voters: readonly string[], change: Partial<Admission> = {}): Promise<void> {
  const wait = { pause: (reason: string) => Promise.reject(new Error(reason)) };
  const print = (text: string) => void lines.push(text);
  return admitHosts({
    paths,
    cluster: clusterOf(voters),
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
  expect([await valid(), isAdmitting(paths)]).toEqual([[masterToken.id], true]);
  await admit(masters);
  expect([await valid(), isAdmitting(paths)]).toEqual([[workerToken.id], false]);
});

test('a repeated command does not register a revoked token again', async () => {
  await expect(admit([])).rejects.toThrow('not voting yet');
  await registry.revoke(masterToken.id);
  await expect(admit([])).rejects.toThrow('not voting yet');
  expect(await valid()).toEqual([]);
  expect(lines.at(-1)).toContain('is not registered again');
});

test('a corrected file finishes the phase, which revokes the master token of the earlier file too', async () => {
  await expect(admit(masters, { masters: [...masters, '10.0.0.31'] })).rejects.toThrow('not voting yet: 10.0.0.31');
  await admit(masters, { masterToken: createPresharedToken('master', endsMs), workerToken: undefined });
  expect(await valid()).toEqual([]);
});

test('a repeated command registers the tokens whose registration was interrupted', async () => {
  await expect(admit([], { cluster: clusterOf([], masterToken.id) })).rejects.toThrow('power cut');
  await expect(admit([])).rejects.toThrow('not voting yet');
  expect(await valid()).toEqual([masterToken.id]);
  await expect(admit([], { cluster: clusterOf(masters, workerToken.id) })).rejects.toThrow('power cut');
  await admit(masters);
  expect(await valid()).toEqual([workerToken.id]);
});

test('a worker token that is revoked during the wait never becomes valid', async () => {
  const voters = ['10.0.0.11'];
  const pause = async () => {
    await registry.revoke(workerToken.id);
    voters.push('10.0.0.12');
  };
  await admit(voters, { wait: { pause } });
  expect(await valid()).toEqual([]);
  expect(warnings()).toEqual([expect.stringContaining(`worker token ${workerToken.id} was revoked`)]);
});

test('a master that is taken out of the file causes a warning about the worker token', async () => {
  await expect(admit(['10.0.0.11'], { masters: [...masters, '10.0.0.13'] })).rejects.toThrow('not voting yet');
  await admit(['10.0.0.11'], { masters: ['10.0.0.11'] });
  expect(warnings()).toEqual([expect.stringMatching(`10.0.0.12, 10.0.0.13.*trimast token revoke ${workerToken.id}`)]);
});

test('a repeated command does not warn about the master token once all masters vote', async () => {
  await expect(admit([], { cluster: clusterOf(masters, workerToken.id) })).rejects.toThrow('power cut');
  await admit(masters);
  expect(warnings()).toEqual([]);
});

test('a worker token that is valid already is not reported as pending', async () => {
  await admit(masters);
  beginAdmission(paths, masters);
  lines = [];
  await expect(admit(masters, { masters: [...masters, '10.0.0.13'] })).rejects.toThrow('not voting yet');
  expect(lines[0]).toContain(`Warning: the worker token ${workerToken.id} is valid already`);
});

test('a token whose expiry was edited is not reported as valid', async () => {
  await expect(admit([])).rejects.toThrow('not voting yet');
  const edited = { ...masterToken, endsMs: endsMs + 1_000 };
  await expect(admit([], { masterToken: edited })).rejects.toThrow('not voting yet');
  expect(lines.at(-1)).toContain('its expiry was edited');
});
