/**
 * Finds the commit of a Git checkout. It reads Git's files, because Git may not be installed, and refuses to work in a
 * checkout that belongs to another user.
 */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Returns the full hash of HEAD, or undefined if `root` is not the top of a readable checkout with a commit. */
export function checkoutCommit(root: string): string | undefined {
  // In a linked worktree, `.git` is a file that names its directory, and the branches are in a common directory.
  const own = resolve(root, read(join(root, '.git'))?.replace(/^gitdir: /, '') ?? '.git');
  const common = resolve(own, read(join(own, 'commondir')) ?? '.');
  const head = read(join(own, 'HEAD'));
  const branch = head?.match(/^ref: (.+)$/)?.[1];
  const hash = branch === undefined ? head : (read(join(common, branch)) ?? packedReference(common, branch));
  return hash?.match(/^[0-9a-f]{40,64}$/)?.[0];
}

function packedReference(gitDirectory: string, name: string): string | undefined {
  const lines = read(join(gitDirectory, 'packed-refs'))?.split('\n');
  return lines?.find((line) => line.endsWith(` ${name}`))?.split(' ')[0];
}

function read(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch {
    // The commit is only reported, so an unreadable checkout must not keep the program from starting.
    return undefined;
  }
}
