import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { encodeCommand } from '../../store/command-codec.ts';
import { StoreStateMachine } from '../../store/store-state-machine.ts';
import type { MasterConfig } from '../config.ts';
import { beginAlone, holdsData } from './begin-alone.ts';
import { inspectFolder, stateOfFolder } from './state-folder.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-alone-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

function sampleState() {
  const machine = new StoreStateMachine();
  const transaction = { compare: [], success: [{ type: 'put' as const, key: 'a', value: Buffer.from('one') }] };
  machine.apply({ index: 1, term: 1, command: encodeCommand({ type: 'transaction', transaction }) });
  machine.applied(1);
  return { machine, index: 1, term: 1, revision: machine.state.revision };
}

test('one of three masters starts a new epoch alone, from a backup or its own disk, and keeps the old data', async () => {
  const configFile = join(dir, 'master.json');
  const dataDir = join(dir, 'data');
  const member = (id: number) => ({ id, name: `m${id}`, raftAddress: `10.0.0.${id}:6445` });
  const written = {
    found: true,
    name: 'm2',
    clusterId: 'c',
    memberId: 2,
    dataDir: 'data',
    members: [1, 2, 3].map(member),
  };
  writeFileSync(configFile, JSON.stringify(written), { mode: 0o600 });
  const config = { ...written, dataDir } as unknown as MasterConfig;

  const first = await beginAlone({ configFile, config, state: sampleState(), epoch: 2 });
  expect(first.aside).toBeUndefined();
  const now = JSON.parse(readFileSync(configFile, 'utf8'));
  // Relative paths are preserved, and the master can no longer bootstrap a cluster from an empty disk.
  expect(now).toEqual({ ...written, found: undefined, epoch: 2, join: true, members: [member(2)] });

  writeFileSync(join(dataDir, 'identity.key'), 'own');
  writeFileSync(join(dataDir, 'members.json'), '[]');
  const second = await beginAlone({ configFile, config, state: await stateOfFolder(dataDir), epoch: 3 });
  expect(readdirSync(second.aside!).sort()).toEqual(expect.arrayContaining(['log', 'members.json']));
  expect(readdirSync(dataDir)).toEqual(expect.arrayContaining(['identity.key', 'log']));
  expect(readdirSync(dataDir)).not.toContain('members.json');
  expect(await inspectFolder(dataDir)).toMatchObject({ state: 'ok', identity: { clusterId: 'c#3', memberId: 2 } });
  const { machine } = await stateOfFolder(dataDir);
  expect(Buffer.from(machine.state.get('a')!.value).toString()).toBe('one');
  expect(holdsData(dataDir)).toBe(true);
});
