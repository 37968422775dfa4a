/**
 * Keeps imports and the repair after a power cut apart, so that the repair never deletes what an import has just
 * restored. They run in different processes, so the lock is an flock on the directory of containerd's socket. The
 * kernel releases it when its process ends.
 */
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { startProgram } from '../../lib/process/start-program.ts';

/** Imports share the lock, and a repair holds it alone. @throws Error if `flock` fails */
export async function withImageLock<T>(
  socket: string,
  mode: 'shared' | 'exclusive',
  work: () => Promise<T>,
): Promise<T> {
  const directory = await open(dirname(socket), 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT' && error.code !== 'EACCES') throw error;
  });
  // containerd cannot be reached either, and `work` reports that more clearly.
  if (!directory) return work();
  try {
    // The lock belongs to the open directory, so it outlasts the program.
    const { code, startError } = await startProgram('flock', [mode === 'shared' ? '-s' : '-x', '3'], {
      timeoutMs: { none: 'the calls of the import or repair that holds the lock have timeouts' },
      stdio: ['ignore', 'ignore', 'inherit', directory.fd],
    }).exited;
    if (code !== 0)
      throw new Error(
        `cannot lock "${dirname(socket)}" with flock from util-linux: ${startError?.message ?? `exit code ${code}`}`,
      );
    return await work();
  } finally {
    await directory.close();
  }
}
