/**
 * containerd caches each sandbox's CNI result in a file that it does not sync. After a power cut the file can be empty,
 * and older CNI libraries then fail every attempt to stop the sandbox. They tolerate a missing file.
 */
import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';

const resultsDirectory = '/var/lib/cni/results';

/**
 * Removes only this sandbox's empty files, because other runtimes share the directory. Returns whether there were any.
 */
export async function removeEmptyCniResults(sandboxId: string, directory = resultsDirectory): Promise<boolean> {
  let found = false;
  // The file names have the form NETWORK-SANDBOX-INTERFACE.
  for (const name of await readdir(directory).catch(() => [])) {
    if (!name.includes(`-${sandboxId}-`)) continue;
    const file = join(directory, name);
    if ((await stat(file).catch(() => undefined))?.size !== 0) continue;
    await rm(file, { force: true });
    found = true;
  }
  return found;
}
