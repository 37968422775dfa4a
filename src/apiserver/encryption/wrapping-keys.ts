/**
 * The keys that wrap the data keys. They are derived from secrets that all masters already share: the service account
 * signing keys, or the lines of a dedicated key file.
 */
import { createPrivateKey, hkdfSync } from 'node:crypto';
import { readFileSync } from 'node:fs';

export interface WrappingKey {
  /** Identifies the key without revealing it. */
  readonly id: string;
  /** 32 bytes, for AES-256-GCM. */
  readonly key: Buffer;
  /** The file from which the key was derived. */
  readonly file: string;
}

export interface WrappingKeyFiles {
  readonly serviceAccountKeyFile: string;
  /** One secret per line, at least 32 characters each. If absent, the service account keys are used. */
  readonly keyFile?: string | undefined;
}

export interface WrappingKeys {
  /** The keys that may wrap data keys, the current one first. */
  readonly sealing: readonly WrappingKey[];
  /** All keys that can unwrap a data key. */
  readonly opening: readonly WrappingKey[];
}

const minSecretLength = 32;
const privateKeyBlock = /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[\s\S]+?-----END \1-----/g;

/** @throws Error that names the file and the problem */
export function readWrappingKeys({ serviceAccountKeyFile, keyFile }: WrappingKeyFiles): WrappingKeys {
  const shared = wrappingKeysOf(readFileSync(serviceAccountKeyFile, 'utf8'), serviceAccountKeyFile);
  if (keyFile === undefined) return { sealing: shared, opening: shared };
  const own = wrappingKeysOf(readFileSync(keyFile, 'utf8'), keyFile);
  return { sealing: own, opening: [...own, ...shared] };
}

/**
 * Derives the keys from a file with PEM private keys or with one secret per line.
 *
 * @throws Error
 */
export function wrappingKeysOf(text: string, name: string): WrappingKey[] {
  const pems = text.match(privateKeyBlock);
  if (pems) return pems.map((pem) => derive(privatePartOf(pem, name), name));
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const short = lines.findIndex((line) => line.length < minSecretLength);
  if (lines.length === 0 || short >= 0) {
    const what =
      lines.length === 0
        ? 'the file is empty'
        : `non-empty line ${short + 1} has only ${lines[short]!.length} characters`;
    throw new Error(
      `"${name}" is not a valid key file: a private key (PEM) or lines of at least ${minSecretLength} characters are expected, but ${what}. ` +
        'Generate a key with "openssl rand -base64 32"',
    );
  }
  return lines.map((line) => derive(Buffer.from(line, 'utf8'), name));
}

/** Returns the private number `d`, which does not depend on the file's encoding of the key. */
function privatePartOf(pem: string, name: string): Buffer {
  try {
    const { d } = createPrivateKey(pem).export({ format: 'jwk' });
    if (d === undefined) throw new Error('it has no private part');
    return Buffer.from(d, 'base64url');
  } catch (error) {
    throw new Error(`"${name}" holds a key that cannot be read: ${(error as Error).message}`, { cause: error });
  }
}

/** HKDF (RFC 5869). This derivation must never change, because stored data keys are wrapped with its output. */
function derive(secret: Buffer, file: string): WrappingKey {
  const part = (info: string, length: number) => Buffer.from(hkdfSync('sha256', secret, '', info, length));
  return {
    id: part('trimast encryption: id of the wrapping key', 8).toString('hex'),
    key: part('trimast encryption: wrapping key', 32),
    file,
  };
}
