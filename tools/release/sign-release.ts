/** Signs a built release, and adds its Debian packages to an apt repository. */
import { join } from 'node:path';
import { addToRepository } from './apt-repository.ts';
import { checksumFile, verifyChecksums } from './checksums.ts';
import { publicKeyFile, type SigningKey } from './signing-key.ts';

/** @throws Error if a file does not match its checksum, or the repository refuses a package */
export async function signRelease(directory: string, key: SigningKey, repository?: string): Promise<void> {
  const files = verifyChecksums(directory);
  const packages = files.filter((name) => name.endsWith('.deb')).map((name) => join(directory, name));
  if (repository !== undefined && packages.length === 0)
    throw new Error(`${join(directory, checksumFile)} lists no Debian package for the apt repository`);
  const checksums = join(directory, checksumFile);
  await key.sign(checksums, `${checksums}.asc`, 'detached');
  await key.exportPublicKey(join(directory, publicKeyFile));
  if (repository !== undefined) await addToRepository(repository, packages, key);
}
