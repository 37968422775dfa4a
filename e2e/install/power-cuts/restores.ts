/** Power cuts in the restore of a state backup, on the existing master and on a new machine. */
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect } from 'vitest';
import { resources } from '../../../src/api/types.ts';
import { appears, type Cut, command, exists, matching, prints } from './cut.ts';
import { type Lab, namespace } from './lab.ts';
import { lastLineOfInit } from './setups.ts';

const data = '/var/lib/trimast/master';

/** Takes a backup with keys, and returns the paths of the two files. */
async function backUp(lab: Lab): Promise<string[]> {
  const output = await lab.trimast('backup', 'create', '--with-keys', '--to', '/root');
  return [/^Backup (\S+)/m, /^Keys (\S+)/m].map((pattern) => `/root/${pattern.exec(output)![1]}`);
}

export async function restoreInPlace(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  await lab.ensureCluster();
  const [backup] = await backUp(lab);
  const later = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name: `later-${cut.seed}` } };
  await lab.api((client) => client.create(resources.configMaps, later));
  const oldData = `${data}/before-epoch-*/log`;
  const keptBefore = matching(m1, oldData).length;
  const stop = ['systemctl', 'stop', 'trimast-master'];
  const restore = ['trimast', 'backup', 'restore', backup!, '--replace'];

  await m1.must(...stop);
  const { isAfter } = await cut.interrupt(m1, () => command(m1, restore), {
    'the new data is being built': exists(m1, `${data}/next-epoch/log`),
    'the old data is being moved': appears(m1, `${data}/before-epoch-*`),
    'the old log is moved': appears(m1, oldData),
    'the new data is in place': prints('begins alone'),
    'the master leads': prints('leads, and'),
  });
  if (!isAfter) for (const words of [stop, restore]) await m1.must(...words);
  await lab.expectIntact();
  await expect(lab.api((client) => client.get(resources.configMaps, later.metadata))).rejects.toThrow('not found');
  expect(matching(m1, oldData).length).toBeGreaterThan(keptBefore);
}

/** The backup that all restores on a new machine use, with the objects that it holds. */
let saved: { readonly file: string; readonly objects: ReadonlyMap<string, string> } | undefined;

export async function restoreOnNewMachine(lab: Lab, cut: Cut): Promise<void> {
  const { m1 } = lab;
  if (!saved) {
    await lab.ensureCluster();
    const files = await backUp(lab);
    for (const file of files) copyFileSync(m1.hostPath(file), join(lab.shared, basename(file)));
    saved = { file: join(lab.shared, basename(files[0]!)), objects: lab.objects };
  }
  await lab.wipe();
  lab.objects = new Map(saved.objects);
  const init = ['trimast', 'init', '--from-backup', saved.file, '--worker'];
  const { isAfter } = await cut.interrupt(m1, () => command(m1, init, lastLineOfInit), {
    'the CA key is placed': exists(m1, '/etc/trimast/pki/ca.key'),
    'the master is configured': exists(m1, '/etc/trimast/master.json'),
    'the data is being built': exists(m1, `${data}/next-epoch/log`),
    'the data is being moved in': exists(m1, `${data}/log`),
    'the master answers': prints('the master answers'),
  });
  if (!isAfter) await m1.must(...init);
  await lab.expectIntact();
}
