/** Syncs files that another program has written. */
import { opendir } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram } from '../process/run-program.ts';
import { syncPath } from './durable-file.ts';

/**
 * With more files and directories than this, syncing the whole file system is usually faster, although that also waits
 * for other programs' writes.
 */
const maxSingleSyncs = 100;

export async function syncTree(directory: string): Promise<void> {
  try {
    await syncEach(directory);
  } catch (error) {
    // Falls back to syncing the whole file system on ENOENT, which occurs for a file name that is not valid UTF-8.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    await syncFileSystem(directory);
  }
}

async function syncEach(directory: string): Promise<void> {
  const paths = [directory];
  for await (const entry of await opendir(directory, { recursive: true })) {
    if (entry.isFile() || entry.isDirectory()) paths.push(join(entry.parentPath, entry.name));
    if (paths.length > maxSingleSyncs) return syncFileSystem(directory);
  }
  await Promise.all(paths.map(syncPath));
}

/** Syncs the whole file system that holds `path`. */
export async function syncFileSystem(path: string): Promise<void> {
  await runProgram('sync', ['-f', path], { timeoutMs: { none: 'it takes as long as the disk needs' } });
}
