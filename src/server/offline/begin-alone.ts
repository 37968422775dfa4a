/**
 * Starts a new epoch with this master as the only member, from the state on its disk or in a backup. Other masters join
 * later. The data directory may be a mount point, so the old data is moved within it. The configuration file is written
 * last: a crash before that leaves a master that refuses to start, with the old data kept beside the new.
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
  /** The directory that holds the old data, or undefined if there was none. */
  readonly aside: string | undefined;
}

export interface BeginRequest {
  readonly configFile: string;
  /** The content of `configFile`, with absolute paths. */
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

/** Moves the current data into a subdirectory and returns its path, or undefined if there was no data. */
export function moveAside(dataDir: string, epoch: number): string | undefined {
  const names = dataIn(dataDir);
  if (names.length === 0) return undefined;
  const aside = join(dataDir, asideName(epoch));
  mkdirSync(aside, { mode: 0o700 });
  syncDirectorySync(dataDir);
  for (const name of names) renameDurablySync(join(dataDir, name), join(aside, name));
  return aside;
}

/**
 * Records the new epoch, removes the other members, which must join again, and sets `join` so that this master does not
 * bootstrap a new cluster from an empty disk.
 */
function writeConfig(file: string, memberId: number, epoch: number): void {
  const { found: _, ...config } = JSON.parse(readFileSync(file, 'utf8')) as MasterConfig;
  const members = config.members.filter(({ id }) => id === memberId);
  const next: MasterConfig = { ...config, epoch, join: true, members };
  writeAtomically(file, `${JSON.stringify(next, undefined, 2)}\n`, statSync(file).mode & 0o777);
}

/** Whether the directory holds any cluster data. */
export function holdsData(dataDir: string): boolean {
  return existsSync(dataDir) && dataIn(dataDir).length > 0;
}
