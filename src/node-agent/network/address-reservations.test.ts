import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { testSandbox } from '../testing/pods.ts';
import { AddressReservations } from './address-reservations.ts';

it('restores the reservations of running pods once when the directory is missing', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'address-reservations-'));
  let listings = 0;
  const runtime = {
    async list() {
      listings++;
      return { sandboxes: [testSandbox({ id: 'a' }), testSandbox({ id: 'b', ready: false })], containers: [] };
    },
    sandboxIps: async (id: string) => (id === 'a' ? ['10.0.0.7', 'fd00::7'] : ['10.0.0.8']),
  };
  const reservations = new AddressReservations(folder, runtime, silentLogger);
  await Promise.all([reservations.ensure(), reservations.ensure()]);
  await reservations.ensure();
  expect(listings).toBe(1);
  expect(await readdir(join(folder, 'trimast'))).toEqual(['10.0.0.7', 'fd00::7']);
  expect(await readFile(join(folder, 'trimast', '10.0.0.7'), 'utf8')).toBe('a\r\neth0');
  await rm(folder, { recursive: true });
});

it('removes empty reservation files, as left by a power cut, and keeps the other files', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'address-reservations-'));
  await mkdir(join(folder, 'trimast'));
  for (const [name, text] of Object.entries({ '10.0.0.7': '', 'fd00::7': '', '10.0.0.8': 'a\r\neth0', lock: '' }))
    await writeFile(join(folder, 'trimast', name), text);
  const runtime = { list: async () => ({ sandboxes: [], containers: [] }), sandboxIps: async () => [] };
  await new AddressReservations(folder, runtime, silentLogger).ensure();
  expect(await readdir(join(folder, 'trimast'))).toEqual(['10.0.0.8', 'lock']);
  await rm(folder, { recursive: true });
});

it('releases the addresses of stopped and forgotten sandboxes, and only after a reboot', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'address-reservations-'));
  await mkdir(join(folder, 'trimast'));
  const [listed, forgotten] = ['a'.repeat(64), 'b'.repeat(64)];
  const files = { '10.0.0.7': `${listed}\r\neth0`, '10.0.0.8': `${forgotten}\r\neth0`, '10.0.0.9': '\0\0', lock: '' };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, 'trimast', name), text);
  await writeFile(join(folder, 'trimast', '10.0.0.6'), 'c\r\neth0');
  const removedResults: string[] = [];
  const startAgent = async (startTicks: number, isRuntimeUp = true) => {
    const list = async () => {
      if (!isRuntimeUp) throw new Error('unavailable');
      return { sandboxes: [testSandbox({ id: listed }), testSandbox({ id: 'c', ready: false })], containers: [] };
    };
    await new AddressReservations(folder, { list, sandboxIps: async () => [] }, silentLogger, {
      readBoot: async () => `${'0'.repeat(36)} ${startTicks}\n`,
      removeCniResults: async (id) => void removedResults.push(id),
    }).ensure();
    return readdir(join(folder, 'trimast'));
  };
  const all = ['10.0.0.6', ...Object.keys(files)];
  expect([await startAgent(1), await startAgent(1), await startAgent(2, false)]).toEqual([all, all, all]);
  expect([await startAgent(2), removedResults]).toEqual([['10.0.0.7', 'lock'], [forgotten]]);
  await rm(folder, { recursive: true });
});
