import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { lstat, readdir, readlink } from 'node:fs/promises';

/**
 * Returns a digest of the names, types, permissions, owners and contents below a directory. It follows no symbolic
 * link, and leaves out times and extended attributes.
 */
export async function treeDigest(directory: string): Promise<string> {
  const hash = createHash('sha256');
  await addDirectory(hash, Buffer.from(directory));
  return hash.digest('hex');
}

/** Paths are bytes, because a file name need not be valid UTF-8. */
async function addDirectory(hash: Hash, directory: Buffer): Promise<void> {
  const names = (await readdir(directory, 'buffer')).sort(Buffer.compare);
  hash.update(`${names.length}\0`);
  for (const name of names) {
    const path = Buffer.concat([directory, Buffer.from('/'), name]);
    const stats = await lstat(path);
    hash.update(name).update(`\0${stats.mode} ${stats.uid} ${stats.gid} ${stats.isDirectory() ? 0 : stats.size}\0`);
    if (stats.isDirectory()) await addDirectory(hash, path);
    else if (stats.isSymbolicLink()) hash.update(await readlink(path, 'buffer'));
    else if (stats.isFile()) for await (const chunk of createReadStream(path)) hash.update(chunk);
  }
}
