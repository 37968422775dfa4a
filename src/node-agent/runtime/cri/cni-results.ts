/**
 * containerd caches each sandbox's CNI result in a file that it does not sync. After a power cut the file can be empty,
 * and older CNI libraries then fail every attempt to stop the sandbox. They tolerate a missing file.
 */
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';

const resultsDirectory = '/var/lib/cni/results';

/**
 * Removes only this sandbox's empty files, because other runtimes share the directory. Returns whether there were any.
 */
export async function removeEmptyCniResults(sandboxId: string, directory = resultsDirectory): Promise<boolean> {
  let found = false;
  for (const file of await resultsOf(sandboxId, directory)) {
    // Some file systems keep a file's size but lose its data, which then reads as zeros.
    if (!(await readFile(file).catch(() => undefined))?.every((byte) => byte === 0)) continue;
    await rm(file, { force: true });
    found = true;
  }
  return found;
}

/** Removes the files of a sandbox that is dead, and that the runtime has forgotten. */
export async function removeCniResults(sandboxId: string, directory = resultsDirectory): Promise<void> {
  for (const file of await resultsOf(sandboxId, directory)) await rm(file, { force: true });
}

async function resultsOf(sandboxId: string, directory: string): Promise<string[]> {
  const names = await readdir(directory).catch(() => []);
  // The file names have the form NETWORK-SANDBOX-INTERFACE.
  return names.filter((name) => name.includes(`-${sandboxId}-`)).map((name) => join(directory, name));
}
