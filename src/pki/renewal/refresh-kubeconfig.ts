/** Updates the certificates embedded in a kubeconfig. The rest of the file is preserved, because users edit it. */
import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { writeDurably } from '../../lib/tls/pair-files.ts';
import type { CertificateFiles } from '../pki-directory.ts';

const fields = [
  ['certificate-authority-data', 'caFile'],
  ['client-certificate-data', 'certFile'],
  ['client-key-data', 'keyFile'],
] as const;

/**
 * Returns true if the file was changed. The file is left unchanged unless it embeds exactly one CA, one client
 * certificate and one key.
 */
export function refreshKubeconfig(path: string, files: CertificateFiles): boolean {
  if (!existsSync(path)) return false;
  const before = readFileSync(path, 'utf8');
  let text = before;
  for (const [field, file] of fields) {
    const pattern = new RegExp(`(^[ -]*${field}: *)\\S+`, 'gm');
    if (text.match(pattern)?.length !== 1) return false;
    const value = readFileSync(files[file]).toString('base64');
    text = text.replace(pattern, (_, start: string) => start + value);
  }
  if (text === before) return false;
  try {
    writeDurably(path, text, 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error;
    // A master that runs under its own account may have write access to the file but not to its directory. The file is
    // then overwritten in place. Blank lines cover the rest of the old content, so that the YAML stays valid until the
    // file is truncated.
    const padding = '\n'.repeat(Math.max(0, Buffer.byteLength(before) - Buffer.byteLength(text)));
    writeFileSync(path, text + padding, { flag: 'r+', flush: true });
    truncateSync(path, Buffer.byteLength(text));
  }
  return true;
}
