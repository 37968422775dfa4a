/**
 * Writes a flat apt repository, which any static web server can serve:
 *
 *   InRelease     the checksums of Packages, signed
 *   Packages      the index, with the checksum of each package
 *   trimast.asc   the public key
 *   *.deb         all releases so far, so that users can go back to one
 *
 * The index only grows from its last signed state. A file that was changed or added in the directory is never signed.
 * While the index is replaced, `InRelease.next` holds its signature, so that an interrupted run can be repeated.
 */
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { makeDirectorySync, replaceFileSync } from '../../src/lib/fs/durable-file.ts';
import { must } from '../package/run.ts';
import { sha256 } from './checksums.ts';
import { publicKeyFile, type SigningKey } from './signing-key.ts';

const releaseFields = ['Origin', 'Label'].flatMap((name) => ['-o', `APT::FTPArchive::Release::${name}=Trimast`]);

const pendingName = 'InRelease.next';

const entriesOf = (index: string): string[] => index.split('\n\n').filter((entry) => entry.trim() !== '');
const field = (entry: string, name: string): string => new RegExp(`^${name}: (.*)$`, 'm').exec(entry)?.[1] ?? '';
const identity = (entry: string): string =>
  ['Package', 'Version', 'Architecture'].map((name) => field(entry, name)).join(' ');

/**
 * Adds the Debian packages to the repository in `directory`, which is created if it is missing. Adding the same
 * packages again is harmless.
 *
 * @throws Error if `key` did not sign the present index, or if a published package would be replaced
 */
export async function addToRepository(directory: string, packages: readonly string[], key: SigningKey): Promise<void> {
  const published = entriesOf(await signedIndex(directory, key));
  const pending = join(directory, pendingName);
  // Completes an interrupted run first, because this run replaces the only signature of that index.
  if (await isPending(directory, key)) replaceFileSync(join(directory, 'InRelease'), readFileSync(pending), 0o644);
  const work = mkdtempSync(join(tmpdir(), 'trimast-apt-'));
  try {
    const names = packages.map((file) => basename(file));
    for (const file of packages) copyFileSync(file, join(work, basename(file)));
    const added = entriesOf(await must('apt-ftparchive', ['packages', '.'], work));
    // apt-ftparchive skips a damaged package, and still succeeds.
    if (added.length !== packages.length) throw new Error(`apt-ftparchive cannot read all of ${packages.join(', ')}`);
    const entries = [...published, ...added.filter((entry) => isNew(entry, published))];
    writeFileSync(join(work, 'Packages'), entries.map((entry) => `${entry}\n\n`).join(''));
    writeFileSync(join(work, 'Release'), await must('apt-ftparchive', [...releaseFields, 'release', '.'], work));
    await key.sign(join(work, 'Release'), join(work, 'InRelease'), 'inline');
    await key.exportPublicKey(join(work, publicKeyFile));
    makeDirectorySync(directory, 0o755);
    replaceFileSync(pending, readFileSync(join(work, 'InRelease')), 0o644);
    // Each file is in place before the one that refers to it.
    for (const name of [...names, publicKeyFile, 'Packages', 'InRelease'])
      replaceFileSync(join(directory, name), readFileSync(join(work, name)), 0o644);
    rmSync(pending);
  } finally {
    rmSync(work, { recursive: true });
  }
}

/** Returns the repository's verified index, which is empty for a new repository. */
export async function signedIndex(directory: string, key: SigningKey): Promise<string> {
  const [indexFile, releaseFile] = [join(directory, 'Packages'), join(directory, 'InRelease')];
  if (!existsSync(indexFile) && !existsSync(releaseFile)) return '';
  if (await isPending(directory, key)) return readFileSync(indexFile, 'utf8');
  const remedy = 'Restore the published copy, or add the releases to an empty directory';
  const release = await key.signedText(releaseFile).catch((cause: Error) => {
    throw new Error(`${releaseFile} has no good signature of ${key.fingerprint}. ${remedy}. ${cause.message}`);
  });
  const index = existsSync(indexFile) ? readFileSync(indexFile) : Buffer.alloc(0);
  if (!covers(release, index)) throw new Error(`${indexFile} is not the index that InRelease signs. ${remedy}`);
  return index.toString();
}

/** Whether an interrupted run wrote the present index. */
async function isPending(directory: string, key: SigningKey): Promise<boolean> {
  const [indexFile, pending] = [join(directory, 'Packages'), join(directory, pendingName)];
  if (!existsSync(indexFile) || !existsSync(pending)) return false;
  // A file without a good signature proves nothing, so InRelease decides.
  return covers(await key.signedText(pending).catch(() => ''), readFileSync(indexFile));
}

function covers(release: string, index: Buffer): boolean {
  return new RegExp(`^ ${sha256(index)} +${index.length} Packages$`, 'm').test(release);
}

function isNew(entry: string, published: readonly string[]): boolean {
  if (field(entry, 'Version').includes('-'))
    throw new Error(`${identity(entry)} is a pre-release, which apt would prefer to its release: publish it as a file`);
  const same = published.find(
    (other) => identity(other) === identity(entry) || field(other, 'Filename') === field(entry, 'Filename'),
  );
  if (same !== undefined && same !== entry)
    throw new Error(`the repository already has a different ${identity(same)}: give this build a new version`);
  return same === undefined;
}
