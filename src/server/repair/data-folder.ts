/**
 * Manages a master's data directory when its content is untrusted or lost. The file `REBUILD` records the phase of the
 * rebuild, so that it resumes after a crash:
 *
 * - `outdated`: the content stays until a quorum has committed this master's admission with a new disk mark.
 * - `discard`: the content must be moved into `corrupt-<time>`.
 * - `join`: the content is gone. The master must leave the cluster and rejoin without data.
 * - `fill`: the master is a member again and is receiving the state.
 * - `copy`: this member runs on another host. This host does not serve until an operator empties the directory.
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
  /** When the rebuild began, in ISO 8601. */
  readonly since: string;
  /** The Raft address at which the master was found outdated, or was admitted. */
  readonly address?: string;
  /**
   * The disk mark (see {@link Disk}) that the directory gets once its content is set aside. If absent, it gets a random
   * one.
   */
  readonly disk?: string;
}

const markerName = 'REBUILD';
const keptNames = new Set([markerName, `${markerName}.tmp`, 'identity.key', 'members.json', 'lost+found']);
const asidePrefix = 'corrupt-';
const setAsideNames = /^(corrupt|before-epoch)-/;
const reasonName = 'REASON';
/** The number of set-aside copies that are kept after a rebuild has succeeded. */
const maxAside = 2;

export function readRebuild(dataDir: string): Rebuild | undefined {
  return readJson<Rebuild>(dataDir, markerName);
}

/**
 * Returns undefined if the file is missing or not valid JSON.
 * @throws Error on any other read failure, because that proves nothing about the file's content
 */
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

/**
 * The file `DISK`: a random mark that identifies this data directory, and the members with which it bootstrapped the
 * cluster, if it did. The mark is lost with the data, so the cluster can tell a master that lost its data from one that
 * still has it.
 */
export interface Disk {
  readonly mark: string;
  readonly founders?: readonly RaftPeer[];
}

const diskName = 'DISK';

/** Reads `DISK`, and writes it with a new mark if it is missing or not valid JSON. */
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

/** Whether the directory has neither a log nor discarded data. */
export function holdsNothing(dataDir: string): boolean {
  return !hasLog(dataDir) && !readdirSync(dataDir).some((name) => name.startsWith(asidePrefix));
}

/**
 * Moves the directory's content, except `keptNames` and data that is already set aside, into a subdirectory and returns
 * its path. With the same `since`, it completes an interrupted move.
 */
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
  // Besides the new copy, keeps the oldest `maxAside + 1`: those of earlier rebuilds, and the last complete data. Later
  // ones are left from failed rebuilds.
  const earlier = discarded(dataDir).filter((dir) => dir !== aside);
  for (const dir of earlier.slice(maxAside + 1)) rmSync(dir, { recursive: true });
  return aside;
}

/**
 * Deletes all `corrupt-*` subdirectories except the newest `maxAside`. Call it only when the master has the cluster's
 * state again.
 */
export function pruneSetAside(dataDir: string): void {
  for (const dir of discarded(dataDir).slice(0, -maxAside)) rmSync(dir, { recursive: true });
}

export interface SetAside {
  readonly dir: string;
  /** Undefined if no reason was recorded. */
  readonly reason: string | undefined;
}

/** Lists the data that rebuilds, recoveries and restores have set aside in a data directory. */
export function listSetAside(dataDir: string): SetAside[] {
  return subdirectories(dataDir, (name) => setAsideNames.test(name)).map((dir) => ({
    dir,
    reason: readJson<{ reason: string }>(dir, reasonName)?.reason,
  }));
}

/** Returns the `corrupt-*` subdirectories, oldest first. */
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
