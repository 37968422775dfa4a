/**
 * A master begins a new epoch as the only member of its cluster, with a state from its own disk or from a backup; others then join it. Its folder may be the
 * mount point of a disk, so the old data is moved within it. The configuration file comes last: a crash before leaves a master that is refused, with the old
 * data beside the new.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync, renameDurablySync, syncDirectorySync } from '../../lib/fs/durable-file.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../config.ts';
import { asideName, building, dataIn } from './epoch-folder.ts';
import { laterRevision } from './later-than-all.ts';
import { type OfflineState, seedFolders } from './state-folder.ts';

export interface Begun {
  readonly epoch: number;
  readonly revision: number;
  /** Where the old data is; undefined where there was none. */
  readonly aside: string | undefined;
}

export interface BeginRequest {
  readonly configFile: string;
  /** What the file says, with absolute paths. */
  readonly config: MasterConfig;
  readonly state: OfflineState;
  readonly epoch: number;
}

export async function beginAlone({ configFile, config, state, epoch }: BeginRequest): Promise<Begun> {
  const { clusterId, memberId, dataDir } = config;
  const self = config.members.find(({ id }) => id === memberId)!;
  const fresh = join(dataDir, building);
  rmSync(fresh, { recursive: true, force: true });
  makeDirectorySync(dataDir);
  const revision = await seedFolders(state, {
    identity: { clusterId, epoch },
    members: [{ id: memberId, name: self.name, address: self.raftAddress }],
    folders: [{ memberId, dataDir: fresh }],
    atLeast: laterRevision(Date.now()),
  });
  const aside = moveAside(dataDir, epoch);
  for (const name of readdirSync(fresh)) renameDurablySync(join(fresh, name), join(dataDir, name));
  rmSync(fresh, { recursive: true });
  writeConfig(configFile, memberId, epoch);
  return { epoch, revision, aside };
}

/** Moves the current data into a subdirectory, and returns that; undefined: there was none. */
export function moveAside(dataDir: string, epoch: number): string | undefined {
  const names = dataIn(dataDir);
  if (names.length === 0) return undefined;
  const aside = join(dataDir, asideName(epoch));
  mkdirSync(aside, { mode: 0o700 });
  syncDirectorySync(dataDir);
  for (const name of names) renameDurablySync(join(dataDir, name), join(aside, name));
  return aside;
}

/** The others come back by joining: until then nobody waits for them, and this master never founds a cluster again. */
function writeConfig(file: string, memberId: number, epoch: number): void {
  const { found: _, ...config } = JSON.parse(readFileSync(file, 'utf8')) as MasterConfig;
  const members = config.members.filter(({ id }) => id === memberId);
  const next: MasterConfig = { ...config, epoch, join: true, members };
  writeAtomically(file, `${JSON.stringify(next, undefined, 2)}\n`, statSync(file).mode & 0o777);
}

/** Whether there is anything of a cluster in the folder. */
export function holdsData(dataDir: string): boolean {
  return existsSync(dataDir) && dataIn(dataDir).length > 0;
}
