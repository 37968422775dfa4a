/**
 * The default cipher for Secrets: AES-256-GCM with the cluster's own data keys.
 *
 *   value = "k8s:enc:trimast:v1:" | id of the data key | ":" | salt (16 bytes)
 *           | nonce (12 bytes) | ciphertext | tag (16 bytes)
 *
 * A value's encryption key is HMAC-SHA-256(data key, salt). A writer changes its salt long before random nonces could
 * repeat, so a data key has no write limit. The value's store key is the additional authenticated data.
 */
import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import type { Cipher } from './cipher.ts';
import type { KeyRing } from './key-ring.ts';
import { randomPool } from './random-pool.ts';

const prefix = 'k8s:enc:trimast:v1:';
const idLength = 8;
const saltBytes = 16;
const nonceBytes = 12;
const tagBytes = 16;
const headBytes = idLength + 1 + saltBytes + nonceBytes;
/**
 * The maximum number of values that are encrypted with one derived key. It is far below NIST's limit of 2^32 random
 * nonces per key (SP 800-38D).
 */
const maxValuesPerSalt = 2 ** 24;
/** The maximum number of cached derived keys. There is usually one per start of a master. */
const maxDerived = 1_000;

interface Writer {
  readonly dataKey: string;
  readonly salt: Uint8Array;
  readonly key: Buffer;
  left: number;
}

export function dataKeyCipher(ring: KeyRing, random: (size: number) => Uint8Array = randomPool()): Cipher {
  let writer: Writer | undefined;
  const derived = new Map<string, Buffer>();

  const writerNow = (): Writer => {
    const { id, key } = ring.active();
    if (writer?.dataKey !== id || writer.left === 0) {
      const salt = random(saltBytes);
      writer = { dataKey: id, salt, key: derive(key, salt), left: maxValuesPerSalt };
    }
    writer.left--;
    return writer;
  };

  /**
   * Returns a value's encryption key. `head` begins with the data key's id and the salt, from which that key is
   * derived.
   */
  const keyOf = (head: Uint8Array): Buffer => {
    const name = textOf(head, idLength + 1 + saltBytes);
    let found = derived.get(name);
    if (!found) {
      found = derive(ring.find(name.slice(0, idLength)).key, Buffer.from(name.slice(idLength + 1), 'latin1'));
      if (derived.size === maxDerived) derived.clear();
      derived.set(name, found);
    }
    return found;
  };

  return {
    prefix,
    seal(plain, context) {
      const { dataKey, salt, key } = writerNow();
      const nonce = random(nonceBytes);
      const cipher = createCipheriv('aes-256-gcm', key, nonce);
      cipher.setAAD(Buffer.from(context, 'latin1'));
      const content = cipher.update(plain);
      cipher.final();
      return Buffer.concat([Buffer.from(`${prefix}${dataKey}:`), salt, nonce, content, cipher.getAuthTag()]);
    },
    open(sealed, context) {
      if (sealed.length < headBytes + tagBytes) throw new Error('the encrypted value is truncated');
      const decipher = createDecipheriv(
        'aes-256-gcm',
        keyOf(sealed),
        sealed.subarray(headBytes - nonceBytes, headBytes),
      );
      decipher.setAAD(Buffer.from(context, 'latin1'));
      decipher.setAuthTag(sealed.subarray(-tagBytes));
      const plain = decipher.update(sealed.subarray(headBytes, -tagBytes));
      decipher.final();
      return plain;
    },
    isCurrent: (sealed) => textOf(sealed, idLength) === ring.record?.active,
    guard: () => ring.guard(),
    prepare: () => ring.prepare(),
  };
}

/** Decodes the first `length` bytes as Latin-1, without an intermediate copy. */
function textOf({ buffer, byteOffset }: Uint8Array, length: number): string {
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

function derive(dataKey: Uint8Array, salt: Uint8Array): Buffer {
  return createHmac('sha256', dataKey).update(salt).digest();
}
