/**
 * A node's private key, which never leaves its directory.
 *
 * A rotation writes `next.key` and publishes its public key. The node switches when the cluster reports that key back,
 * which is when its peers switch too. So without a master, or after a crash, it keeps the key that its peers know.
 */
import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory, renameDurably, replaceFile } from '../../lib/fs/durable-file.ts';

export const keyLifeMs = 30 * 24 * 3_600_000;
const keyBytes = 32;
/** The bytes that precede a raw X25519 key in PKCS #8 (RFC 8410). */
const pkcs8Prefix = Buffer.from('302e020100300506032b656e04220420', 'hex');

export interface KeyRequest {
  /** The public key on this node's Node object. */
  readonly published: string | undefined;
  readonly isRotationRequested: boolean;
  readonly nowMs: number;
}

export interface PublicKeys {
  /** The public key of {@link KeyStore.file}. */
  readonly current: string;
  /** The public key to put on the Node. It differs from `current` during a rotation. */
  readonly toPublish: string;
}

export class KeyStore {
  /** The path of the current private key, in the format that `wg` reads. */
  readonly file: string;
  readonly #next: string;
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    this.file = join(directory, 'private.key');
    this.#next = join(directory, 'next.key');
  }

  get exists(): boolean {
    return existsSync(this.#directory);
  }

  /** Creates the key if it is missing or damaged, and begins or completes a rotation. */
  async reconcile({ published, isRotationRequested, nowMs }: KeyRequest): Promise<PublicKeys> {
    const next = await readPublicKey(this.#next);
    if (next !== undefined && next === published) {
      await renameDurably(this.#next, this.file);
      return { current: next, toPublish: next };
    }
    const current = (await readPublicKey(this.file)) ?? (await this.#create(this.file));
    if (next !== undefined) return { current, toPublish: next };
    const isDue = isRotationRequested || nowMs - (await stat(this.file)).mtimeMs > keyLifeMs;
    return { current, toPublish: isDue ? await this.#create(this.#next) : current };
  }

  remove(): Promise<void> {
    return rm(this.#directory, { recursive: true, force: true });
  }

  async #create(file: string): Promise<string> {
    const key = randomBytes(keyBytes);
    await makeDirectory(this.#directory);
    await replaceFile(file, `${key.toString('base64')}\n`);
    return derivePublicKey(key);
  }
}

async function readPublicKey(file: string): Promise<string | undefined> {
  if (!existsSync(file)) return undefined;
  const key = Buffer.from(await readFile(file, 'utf8'), 'base64');
  return key.length === keyBytes ? derivePublicKey(key) : undefined;
}

function derivePublicKey(key: Buffer): string {
  const privateKey = createPrivateKey({ key: Buffer.concat([pkcs8Prefix, key]), format: 'der', type: 'pkcs8' });
  return createPublicKey(privateKey).export({ format: 'der', type: 'spki' }).subarray(-keyBytes).toString('base64');
}
