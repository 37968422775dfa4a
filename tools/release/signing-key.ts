/** Signs and verifies with gpg. The key comes from the caller's keyring, which `GNUPGHOME` selects. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '../package/run.ts';

/** The name of the public key's file, in a release and in the apt repository. */
export const publicKeyFile = 'trimast.asc';

export class SigningKey {
  readonly fingerprint: string;

  private constructor(fingerprint: string) {
    this.fingerprint = fingerprint;
  }

  /** `name` is anything that gpg accepts. @throws Error unless it names exactly one secret key */
  static async find(name: string): Promise<SigningKey> {
    const listing = await must('gpg', ['--batch', '--with-colons', '--list-secret-keys', '--', name]).catch(
      (cause: Error) => {
        throw new Error(`gpg has no secret key "${name}": see "gpg --list-secret-keys". ${cause.message}`, { cause });
      },
    );
    const fingerprints = [...listing.matchAll(/^sec:.*\nfpr:+(\w+):/gm)].map(([, fingerprint]) => fingerprint!);
    if (fingerprints.length !== 1)
      throw new Error(`"${name}" matches ${fingerprints.length} keys: name one of ${fingerprints.join(', ')}`);
    return new SigningKey(fingerprints[0]!);
  }

  async exportPublicKey(output: string): Promise<void> {
    await this.#gpg(output, '--armor', '--export-options', 'export-minimal', '--export', this.fingerprint);
  }

  /** `detached` writes only the signature, and `inline` the text with its signature. */
  async sign(file: string, output: string, form: 'detached' | 'inline'): Promise<void> {
    const command = form === 'detached' ? ['--armor', '--detach-sign'] : ['--clearsign'];
    await this.#gpg(output, '--local-user', this.fingerprint, '--digest-algo', 'SHA512', ...command, file);
  }

  /** Returns the signed text of a file with an inline signature. @throws Error unless this key signed it */
  async signedText(file: string): Promise<string> {
    const work = mkdtempSync(join(tmpdir(), 'trimast-key-'));
    try {
      const keyring = join(work, 'key.gpg');
      await this.#gpg(keyring, '--export', this.fingerprint);
      return await must('gpgv', ['--keyring', keyring, '--output', '-', file]);
    } finally {
      rmSync(work, { recursive: true });
    }
  }

  #gpg(output: string, ...args: string[]): Promise<string> {
    return must('gpg', ['--yes', '--output', output, ...args]);
  }
}
