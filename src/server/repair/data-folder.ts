/**
 * A master's data folder when its content cannot be trusted or is gone. `REBUILD` in it says that this master is being rebuilt and how far that
 * is, so that a crash in between goes on where it was:
 *
 *   "outdated" the content stays until a quorum has committed that this master is admitted with a new disk mark
 *   "discard"  the content is to be moved into corrupt-<time>
 *   "join"     it is; the master is to leave the cluster and come back empty
 *   "fill"     it is a member again and gets the state
 *   "copy"     the member goes on at another machine: this one stands aside until somebody empties the folder
 */
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync, removeDurablySync, renameDurablySync, replaceFileSync } from '../../lib/fs/durable-file.ts';
import { finishRenewal } from '../../raft/log-renewal.ts';
import type { RaftPeer } from '../../raft/types.ts';

export type RebuildPhase = 'outdated' | 'discard' | 'join' | 'fill' | 'copy';

export interface Rebuild {
  readonly phase: RebuildPhase;
  readonly reason: string;
  /** ISO 8601. */
  readonly since: string;
  /** The Raft address at which the master was found outdated, or was admitted. */
  readonly address?: string;
  /** The mark that the directory gets once its content is set aside; absent: a random one. */
  readonly disk?: string;
}

const markerName = 'REBUILD';
const keptNames = new Set([markerName, `${markerName}.tmp`, 'identity.key', 'members.json', 'lost+found']);
const asidePrefix = 'corrupt-';
const setAsideNames = /^(corrupt|before-epoch)-/;
const reasonName = 'REASON';
/** Copies that are kept after a rebuild has succeeded. */
const maxAside = 2;

export function readRebuild(dataDir: string): Rebuild | undefined {
  return readJson<Rebuild>(dataDir, markerName);
}

/** Undefined: missing or damaged. @throws Error on any other failure, which says nothing about the content */
function readJson<T>(dir: string, name: string): T | undefined {
  try {
    return JSON.parse(readFileSync(join(dir, name), 'utf8')) as T;
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export function writeRebuild(dataDir: string, rebuild: Rebuild): void {
  writeJson(dataDir, markerName, rebuild);
}

export function endRebuild(dataDir: string): void {
  removeDurablySync(join(dataDir, markerName));
}

/** `DISK`: what marks this folder, at random, and with whom it began a cluster. It goes with the data, so that who has lost them is not taken for who had them. */
export interface Disk {
  readonly mark: string;
  readonly founders?: readonly RaftPeer[];
}

const diskName = 'DISK';

/** Made where there is none. */
export function readDisk(dataDir: string): Disk {
  const found = readJson<Disk>(dataDir, diskName);
  if (found) return found;
  const disk = { mark: newDiskMark() };
  writeDisk(dataDir, disk);
  return disk;
}

export function newDiskMark(): string {
  return randomBytes(8).toString('hex');
}

export function writeDisk(dataDir: string, disk: Disk): void {
  writeJson(dataDir, diskName, disk);
}

function writeJson(dataDir: string, name: string, content: object): void {
  makeDirectorySync(dataDir, 0o777);
  replaceFileSync(join(dataDir, name), `${JSON.stringify(content)}\n`);
}

export function hasLog(dataDir: string): boolean {
  const log = join(dataDir, 'log');
  finishRenewal(log);
  return existsSync(join(log, 'CURRENT'));
}

/** Nothing was ever written here, or set aside. */
export function holdsNothing(dataDir: string): boolean {
  return !hasLog(dataDir) && !readdirSync(dataDir).some((name) => name.startsWith(asidePrefix));
}

/** Moves the Raft data into a subdirectory and returns that. With the same `since` it completes an interrupted move. */
export function discardContent(dataDir: string, since: Date, reason?: string): string {
  const time = since
    .toISOString()
    .replace(/[-:]/g, '')
    .replace(/\.(\d+)Z/, '$1Z');
  const aside = join(dataDir, `${asidePrefix}${time}`);
  makeDirectorySync(aside, 0o777);
  if (reason !== undefined) writeJson(aside, reasonName, { reason });
  for (const name of readdirSync(dataDir))
    if (!keptNames.has(name) && !setAsideNames.test(name)) renameDurablySync(join(dataDir, name), join(aside, name));
  // The last complete data follows the copies of earlier rebuilds. Anything later is left from a rebuild that failed.
  const earlier = discarded(dataDir).filter((dir) => dir !== aside);
  for (const dir of earlier.slice(maxAside + 1)) rmSync(dir, { recursive: true });
  return aside;
}

/** Deletes all but the newest copies. Call it only when the master has the cluster's state again. */
export function pruneSetAside(dataDir: string): void {
  for (const dir of discarded(dataDir).slice(0, -maxAside)) rmSync(dir, { recursive: true });
}

export interface SetAside {
  readonly dir: string;
  /** Undefined: none was recorded. */
  readonly reason: string | undefined;
}

/** What rebuilds, recoveries and restores have set aside in a data directory. */
export function listSetAside(dataDir: string): SetAside[] {
  return subdirectories(dataDir, (name) => setAsideNames.test(name)).map((dir) => ({
    dir,
    reason: readJson<{ reason: string }>(dir, reasonName)?.reason,
  }));
}

/** Oldest first. */
function discarded(dataDir: string): string[] {
  return subdirectories(dataDir, (name) => name.startsWith(asidePrefix));
}

function subdirectories(dir: string, matches: (name: string) => boolean): string[] {
  if (!existsSync(dir)) return [];
  return readdirSync(dir, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && matches(entry.name))
    .map(({ name }) => join(dir, name))
    .sort();
}
