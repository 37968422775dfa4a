/**
 * Lets one command at a time change a local cluster or a host's installation. The lock file names its holder, so that a
 * killed holder does not block forever.
 */
import { linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import { CliError } from '../cli-error.ts';
import { inspectProcess, isAlive, type ProcessIdentity } from '../host/processes.ts';

const waitMs = 120_000;
const pollMs = 50;

/** @throws CliError when another command holds the lock for longer than two minutes. */
export async function withLock<T>(lockFile: string, action: () => Promise<T>): Promise<T> {
  mkdirSync(dirname(lockFile), { recursive: true, mode: 0o700 });
  const deadlineMs = performance.now() + waitMs;
  while (!tryLock(lockFile)) {
    const holder = readHolder(lockFile);
    if (!holder || !isAlive(holder)) {
      removeStale(lockFile);
      continue;
    }
    if (performance.now() > deadlineMs) {
      throw new CliError(
        `waited two minutes, but another trimast command (process ${holder.pid}) is changing this cluster; try again when it has finished`,
      );
    }
    await sleep(pollMs);
  }
  try {
    return await action();
  } finally {
    rmSync(lockFile, { force: true });
  }
}

/** A hard link creates the lock file atomically, with its content. */
function tryLock(lockFile: string): boolean {
  const own = `${lockFile}.${process.pid}`;
  writeFileSync(own, JSON.stringify(inspectProcess(process.pid)), { mode: 0o600 });
  try {
    linkSync(own, lockFile);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    return false;
  } finally {
    rmSync(own, { force: true });
  }
}

/** Renames the lock before checking it again. If another command has taken it since the first check, it is put back. */
function removeStale(lockFile: string): void {
  const aside = `${lockFile}.stale.${process.pid}`;
  try {
    renameSync(lockFile, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return;
    throw error;
  }
  const holder = readHolder(aside);
  try {
    if (holder && isAlive(holder)) linkSync(aside, lockFile);
  } finally {
    rmSync(aside, { force: true });
  }
}

function readHolder(lockFile: string): ProcessIdentity | undefined {
  try {
    return JSON.parse(readFileSync(lockFile, 'utf8')) as ProcessIdentity;
  } catch {
    // The file is gone or damaged. Either way, no process holds the lock.
    return undefined;
  }
}
