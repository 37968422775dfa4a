/** Prints what the code of a checkout reads from the master's data and from the backup in a cluster directory. */
import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type * as Backup from '../../../src/backup/index.ts';
import type * as Offline from '../../../src/server/offline/state-folder.ts';

const [root, dir] = process.argv.slice(2) as [string, string];
const { openBackup, openBackupSource } = (await import(join(root, 'src/backup/index.ts'))) as typeof Backup;
const offline = (await import(join(root, 'src/server/offline/state-folder.ts'))) as typeof Offline;

function describe({ machine: { state } }: Offline.OfflineState) {
  const { items } = state.range({ key: '', end: '' });
  const content = createHash('sha256');
  for (const { key, value, modRevision } of items) content.update(`${key} ${modRevision} `).update(value);
  const stored = state.get('/registry/trimast/level');
  const level: number = stored ? JSON.parse(Buffer.from(stored.value).toString()).level : 0;
  return { level, revision: state.revision, keys: items.length, content: content.digest('hex'), hash: state.hash() };
}

const [name] = readdirSync(join(dir, 'state-backup')) as [string];
const { manifest, chunks } = await openBackup(name, await openBackupSource(join(dir, 'state-backup', name), {}));
const backup = describe(await offline.stateOfBackup(chunks(), manifest.appliedIndex));
const master = describe(await offline.stateOfFolder(join(dir, 'data/master-1')));
console.log(JSON.stringify({ master, backup }, undefined, 2));
