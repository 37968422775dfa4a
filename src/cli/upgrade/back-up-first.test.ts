import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { withSnapshot } from '../../server/cluster/snapshot-source.ts';
import type { ReachedCluster } from '../reach/index.ts';
import { backUpFirst } from './back-up-first.ts';
import { note } from './note.ts';

vi.mock('./note.ts');
vi.mock('../../server/cluster/snapshot-source.ts');
vi.mock('../reach/call-master.ts', () => ({ callMaster: (_: unknown, __: unknown, use: () => unknown) => use() }));

const remote = { kind: 'kubeconfig' } as ReachedCluster;
let directory: string;
let unusable: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'trimast-back-up-first-'));
  unusable = join(directory, 'file');
  writeFileSync(unusable, '');
  vi.stubEnv('XDG_STATE_HOME', unusable);
  async function* chunks() {
    yield Buffer.from('state');
  }
  const header = { clusterId: 'c', version: '0.2.0', epoch: 1, revision: 1, appliedIndex: 1 };
  vi.mocked(withSnapshot).mockImplementation((_, use) => use({ ...header, chunks: chunks() }));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(directory, { recursive: true });
});

test('with a kubeconfig, an unusable default directory is a warning', async () => {
  await backUpFirst(remote, {});
  expect(note).toHaveBeenLastCalledWith(expect.stringMatching(/^warning: .*WITHOUT A BACKUP.*--backup-to/));
});

test("a trial, --backup-to, a master's directory and a failed snapshot stay strict", async () => {
  const failed = 'because the backup failed';
  await expect(backUpFirst(remote, { trial: true })).rejects.toThrow(failed);
  await expect(backUpFirst(remote, { backupTo: unusable })).rejects.toThrow(failed);
  await expect(backUpFirst({ kind: 'machine', backupsDir: unusable } as ReachedCluster, {})).rejects.toThrow(failed);
  vi.mocked(withSnapshot).mockRejectedValue(new Error('no quorum'));
  await expect(backUpFirst(remote, {})).rejects.toThrow(failed);
});

test('an empty --backup-to is refused instead of meaning the working directory', async () => {
  await expect(backUpFirst(remote, { backupTo: '' })).rejects.toThrow('--backup-to is empty');
});
