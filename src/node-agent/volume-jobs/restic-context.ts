/** Options and checks shared by the jobs that run restic. */
import { stat } from 'node:fs/promises';
import type { Repository } from '../../backup/volumes/repository.ts';
import type { ResticOptions } from '../../backup/volumes/restic.ts';
import type { Transfers } from '../../storage/local/transfers.ts';
import type { HookRunner } from './hook-runner.ts';
import type { JobControl } from './job-table.ts';

/**
 * The default timeout of one restic command, so that a job that hangs does not block the node's other backups forever.
 */
const longTimeoutMs = 48 * 3_600_000;

export interface RepositoryContext extends JobControl {
  /** The directory for restic's cache and the mount point. */
  readonly folder: string;
}

export interface ResticJobContext extends RepositoryContext {
  readonly disks: Transfers;
  readonly hooks: HookRunner;
}

export function resticOptions(repository: Repository, { folder, signal }: RepositoryContext): ResticOptions {
  return { repository, folder, signal, timeoutMs: longTimeoutMs };
}

/**
 * Throws if a directory repository's path does not exist, so that a share that is not mounted is not replaced by a
 * directory on the node's own disk.
 */
export async function requireDirectory(url: string): Promise<void> {
  if (!url.startsWith('/')) return;
  await stat(url).catch((cause: NodeJS.ErrnoException) => {
    throw new Error(
      `cannot use the backup directory ${url} (${cause.code}): the same directory must be mounted on every node`,
      { cause },
    );
  });
}
