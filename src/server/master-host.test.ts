import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { backupName, encodeBackup, type Manifest, openTarget } from '../backup/index.ts';
import { checkBackups } from '../doctor/checks/backups.ts';
import { masterHost } from './master-host.ts';

test('doctor counts neither a damaged backup nor one of another epoch, and names the damaged one', async () => {
  const to = mkdtempSync(join(tmpdir(), 'trimast-doctor-backups-'));
  onTestFinished(() => rmSync(to, { recursive: true }));
  const write = async (epoch: number, ageHours: number) => {
    const takenAt = new Date(Date.now() - ageHours * 3_600_000).toISOString();
    const position = { clusterId: 'c1', epoch, revision: 5, appliedIndex: 1 };
    const manifest: Manifest = { format: 1, ...position, takenAt, version: '1', compression: 'none' };
    const content = encodeBackup(manifest, ReadableStream.from([Buffer.from('state')]));
    await openTarget(to).write(backupName(manifest), content);
    return backupName(manifest);
  };
  const members = [{ id: 1, apiAddress: '192.0.2.1:6443' }];
  const config = { clusterId: 'c1', epoch: 2, memberId: 1, members, tls: {}, backup: { to, schedule: '6h' } };
  const host = masterHost(config as never, async () => []);
  const messages = async () => {
    const backups = await host.backups!();
    return checkBackups([{ name: 'm1', backups, answeredAtMs: Date.now() } as never]).map(({ message }) => message);
  };
  const earlier = await write(1, 3);
  const damaged = await write(2, 1);
  writeFileSync(join(to, damaged), 'garbage');
  const named = expect.stringContaining(damaged);
  expect(await messages()).toEqual([expect.stringContaining('no intact backup of this epoch'), named]);
  const own = await write(2, 2);
  expect(await messages()).toEqual([expect.stringContaining('2.0 hours old'), named]);
  // Backups of other epochs never expire, so they are read only once. Those of this epoch are read every time.
  for (const name of [earlier, own]) writeFileSync(join(to, name), 'garbage');
  expect(await messages()).toEqual([
    expect.stringContaining('no intact backup of this epoch'),
    expect.stringContaining('is damaged (and 1 more)'),
  ]);
});
