import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { encodeCommand } from '../../store/command-codec.ts';
import { StoreStateMachine } from '../../store/store-state-machine.ts';
import { readEpoch } from '../cluster/epoch-file.ts';
import type { MasterConfig } from '../config.ts';
import { beginNextEpoch, decideNextEpoch } from './next-epoch.ts';
import { inspectFolder, seedFolders, stateOfFolder } from './state-folder.ts';

let dir: string;
let config: MasterConfig;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-next-epoch-'));
  mkdirSync(join(dir, 'pki'));
  const dataDir = join(dir, 'data');
  const members = [1, 2, 3].map((id) => ({ id, name: `m${id}`, raftAddress: `10.0.0.${id}:6445` }));
  const tls = { certFile: join(dir, 'pki/m2.crt') };
  config = { name: 'm2', clusterId: 'c', memberId: 2, dataDir, members, tls } as unknown as MasterConfig;
  const machine = new StoreStateMachine();
  const transaction = { compare: [], success: [{ type: 'put' as const, key: 'a', value: Buffer.from('one') }] };
  machine.apply({ index: 1, term: 1, command: encodeCommand({ type: 'transaction', transaction }) });
  machine.applied(1);
  await seedFolders(
    { machine, index: 1, term: 1, revision: machine.state.revision },
    {
      identity: { clusterId: 'c' },
      members: members.map(({ id, name, raftAddress: address }) => ({ id, name, address })),
      folders: [{ memberId: 2, dataDir }],
    },
  );
  writeFileSync(join(dataDir, 'identity.key'), 'own');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

async function expectBegun(epoch: number): Promise<void> {
  const { dataDir } = config;
  expect(await inspectFolder(dataDir)).toMatchObject({ state: 'ok', identity: { clusterId: `c#${epoch}` } });
  const { machine } = await stateOfFolder(dataDir);
  expect(Buffer.from(machine.state.get('a')!.value).toString()).toBe('one');
  expect(readEpoch(config)).toEqual({ epoch });
  const names = readdirSync(dataDir);
  expect(names.filter((name) => /^(next-epoch|NEXT-EPOCH)/.test(name))).toEqual([]);
  expect(names).toContain('identity.key');
  const aside = names.find((name) => name.startsWith(`before-epoch-${epoch}-`))!;
  expect(await inspectFolder(join(dataDir, aside))).toMatchObject({ state: 'ok', identity: { clusterId: 'c' } });
}

test('a master starts the new epoch alone with its data, but only after decideNextEpoch', async () => {
  expect(await beginNextEpoch(config, silentLogger)).toBe(false);
  decideNextEpoch(config, 7);
  expect(await beginNextEpoch(config, silentLogger)).toBe(true);
  await expectBegun(7);
  expect(await beginNextEpoch({ ...config, epoch: 7 }, silentLogger)).toBe(false);
});

test('the next start resumes after a crash between any two steps', async () => {
  const { dataDir } = config;
  const marker = join(dataDir, 'NEXT-EPOCH');
  decideNextEpoch(config, 7);
  const decided = JSON.parse(readFileSync(marker, 'utf8'));
  const old = join(dir, 'old');
  cpSync(dataDir, old, { recursive: true });
  // Leftovers of an interrupted attempt.
  mkdirSync(join(dataDir, 'next-epoch/log'), { recursive: true });
  await beginNextEpoch(config, silentLogger);
  await expectBegun(7);
  const made = join(dir, 'made');
  cpSync(dataDir, made, { recursive: true });

  const fresh = readdirSync(made).filter((name) => name === 'log' || name.startsWith('snapshot-'));
  const before = readdirSync(old).filter((name) => name === 'log' || name.startsWith('snapshot-'));
  // Each crash point says how many old files were moved aside, and how many new ones were put in place.
  const crashes = [
    ...before.map((_, moved) => ({ phase: 'clear', moved, placed: 0 })),
    ...[...fresh, ''].map((_, placed) => ({ phase: 'place', moved: before.length, placed })),
  ];
  for (const { phase, moved, placed } of crashes) {
    rmSync(dataDir, { recursive: true });
    const aside = join(dataDir, decided.aside);
    const place = (from: string, names: readonly string[], to: string) => {
      for (const name of names) cpSync(join(from, name), join(to, name), { recursive: true });
    };
    place(old, before.slice(0, moved), aside);
    place(old, [...before.slice(moved), 'identity.key'], dataDir);
    place(made, fresh.slice(0, placed), dataDir);
    place(made, fresh.slice(placed), join(dataDir, 'next-epoch'));
    writeFileSync(marker, JSON.stringify({ ...decided, phase }));
    expect(await beginNextEpoch(config, silentLogger)).toBe(true);
    expect(readdirSync(dataDir).sort()).toEqual([...fresh, 'identity.key', decided.aside].sort());
    expect(readdirSync(aside).sort()).toEqual(before);
  }
  await expectBegun(7);
});

test('unreadable data is left untouched, and the error says why', async () => {
  decideNextEpoch(config, 7);
  const snapshot = readdirSync(config.dataDir).find((name) => name.startsWith('snapshot-'))!;
  writeFileSync(join(config.dataDir, snapshot), 'damaged');
  await expect(beginNextEpoch(config, silentLogger)).rejects.toThrow(/cannot be used/);
  expect(existsSync(join(config.dataDir, 'log'))).toBe(true);
});
