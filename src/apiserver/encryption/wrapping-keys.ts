/**
 * The keys that close the data keys. All masters share them already: they are derived from the private keys that sign service-account tokens, or
 * from the lines of a file of their own.
 */
import { createPrivateKey, hkdfSync } from 'node:crypto';
import { readFileSync } from 'node:fs';

export interface WrappingKey {
  /** Says which one it is and nothing about it. */
  readonly id: string;
  /** 32 bytes, for AES-256-GCM. */
  readonly key: Buffer;
  /** Where it was found. */
  readonly file: string;
}

export interface WrappingKeyFiles {
  readonly serviceAccountKeyFile: string;
  /** One secret a line, at least 32 characters each. Absent: the service-account keys are used. */
  readonly keyFile?: string | undefined;
}

export interface WrappingKeys {
  /** The keys that may wrap data keys, the current one first. */
  readonly sealing: readonly WrappingKey[];
  /** All that can open one. */
  readonly opening: readonly WrappingKey[];
}

const minSecretLength = 32;
const privateKeyBlock = /-----BEGIN ([A-Z ]*PRIVATE KEY)-----[\s\S]+?-----END \1-----/g;

/** @throws Error that names the file and says what is wrong with it */
export function readWrappingKeys({ serviceAccountKeyFile, keyFile }: WrappingKeyFiles): WrappingKeys {
  const shared = wrappingKeysOf(readFileSync(serviceAccountKeyFile, 'utf8'), serviceAccountKeyFile);
  if (keyFile === undefined) return { sealing: shared, opening: shared };
  const own = wrappingKeysOf(readFileSync(keyFile, 'utf8'), keyFile);
  return { sealing: own, opening: [...own, ...shared] };
}

/** Of a file of either kind. @throws Error */
export function wrappingKeysOf(text: string, name: string): WrappingKey[] {
  const pems = text.match(privateKeyBlock);
  if (pems) return pems.map((pem) => derive(privatePartOf(pem, name), name));
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  const short = lines.findIndex((line) => line.length < minSecretLength);
  if (lines.length === 0 || short >= 0) {
    const what = lines.length === 0 ? 'it is empty' : `line ${short + 1} has ${lines[short]!.length}`;
    throw new Error(
      `"${name}" is no key for encryption: a private key (PEM) or lines of at least ${minSecretLength} characters are expected, but ${what}. ` +
        'Make one with "openssl rand -base64 32"',
    );
  }
  return lines.map((line) => derive(Buffer.from(line, 'utf8'), name));
}

/** The number that makes the key, the same in whatever form the file has it. */
function privatePartOf(pem: string, name: string): Buffer {
  try {
    const { d } = createPrivateKey(pem).export({ format: 'jwk' });
    if (d === undefined) throw new Error('it has no private part');
    return Buffer.from(d, 'base64url');
  } catch (error) {
    throw new Error(`"${name}" holds a key that cannot be read: ${(error as Error).message}`, { cause: error });
  }
}

/** HKDF (RFC 5869). Never to be changed: what is stored was closed with it. */
function derive(secret: Buffer, file: string): WrappingKey {
  const part = (info: string, length: number) => Buffer.from(hkdfSync('sha256', secret, '', info, length));
  return {
    id: part('trimast encryption: id of the wrapping key', 8).toString('hex'),
    key: part('trimast encryption: wrapping key', 32),
    file,
  };
}
