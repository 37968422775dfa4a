/** The cipher interface, and the list of ciphers for one kind: the first encrypts, and all can decrypt. */
import { ApiError } from '../../api/status.ts';
import type { Compare } from '../../store/types.ts';

/** `context` is the value's store key. Ciphers that authenticate it reject a value that was moved to another key. */
export interface Cipher {
  /** The prefix of this cipher's values, such as `k8s:enc:aesgcm:v1:key1:`. Empty for plaintext. */
  readonly prefix: string;
  seal(plain: Uint8Array, context: string): Uint8Array;
  /**
   * Decrypts `sealed`, which is the stored value without the prefix.
   *
   * @throws Error
   */
  open(sealed: Uint8Array, context: string): Uint8Array;
  /**
   * False if the value can still be decrypted but would be encrypted differently now. If absent, values are always
   * current.
   */
  isCurrent?(sealed: Uint8Array): boolean;
  /**
   * Returns a comparison that must hold when the encrypted value is committed. If it fails, the value is encrypted
   * again.
   */
  guard?(): Compare | undefined;
  /** Must complete before `seal` is called. Returns undefined if there is nothing to wait for. */
  prepare?(): Promise<void> | undefined;
  /**
   * Fetches the key for `sealed` from an external service, and must complete before `open`. Returns undefined if there
   * is nothing to wait for.
   */
  learn?(sealed: Uint8Array): Promise<void> | undefined;
}

/** The prefix of every encrypted value. Plaintext is JSON and starts with a brace, so it never has this prefix. */
const encryptedStart = Buffer.from('k8s:enc:');

export function isEncrypted(value: Uint8Array): boolean {
  if (value[0] !== encryptedStart[0]) return false;
  return encryptedStart.equals(value.subarray(0, encryptedStart.length));
}

export class UndecryptableError extends ApiError {
  constructor(context: string, why: string, cause: unknown) {
    super('InternalError', `Internal error occurred: "${context}" cannot be decrypted: ${why}`, undefined, { cause });
  }
}

/** Kubernetes' `identity` provider, which does not encrypt. */
export const identity: Cipher = {
  prefix: '',
  seal: (plain) => plain,
  open: (value) => value,
};

export function startsWith(value: Uint8Array, prefix: string): boolean {
  if (value.length < prefix.length) return false;
  for (let at = 0; at < prefix.length; at++) if (value[at] !== prefix.charCodeAt(at)) return false;
  return true;
}

/** The ciphers of one kind. The first one encrypts new values. */
export class CipherList {
  readonly #first: Cipher;
  readonly #readers: readonly Cipher[];
  readonly #mayWrite: () => boolean;

  /** `mayWrite` returns false while any master cannot read encrypted values. Values are then stored in plaintext. */
  constructor(ciphers: readonly Cipher[], mayWrite: () => boolean = () => true) {
    this.#first = ciphers[0] ?? identity;
    this.#readers = ciphers.filter(({ prefix }) => prefix !== '');
    this.#mayWrite = mayWrite;
  }

  get writer(): Cipher {
    return this.#mayWrite() ? this.#first : identity;
  }

  seal(plain: Uint8Array, context: string): Uint8Array {
    return this.writer.seal(plain, context);
  }

  /**
   * Plaintext can always be read.
   *
   * @throws ApiError InternalError
   */
  open(value: Uint8Array, context: string): Uint8Array {
    if (!isEncrypted(value)) return value;
    let cause: unknown;
    // Tries every cipher with a matching prefix, because several keys may have the same name, as in Kubernetes.
    for (const cipher of this.#readers) {
      if (!startsWith(value, cipher.prefix)) continue;
      try {
        return cipher.open(value.subarray(cipher.prefix.length), context);
      } catch (error) {
        cause ??= error;
      }
    }
    const why = cause === undefined ? `no configured key matches "${describePrefix(value)}"` : (cause as Error).message;
    throw new UndecryptableError(context, why, cause);
  }

  /** @see Cipher.learn */
  learn(value: Uint8Array): Promise<void> | undefined {
    if (!this.asksOthers || !isEncrypted(value)) return undefined;
    const cipher = this.#readers.find((one) => one.learn && startsWith(value, one.prefix));
    return cipher?.learn?.(value.subarray(cipher.prefix.length));
  }

  /** Whether any cipher gets its keys from an external service. */
  get asksOthers(): boolean {
    return this.#readers.some((one) => one.learn !== undefined);
  }

  /** Whether the value is stored as it would be written now. Always true while encryption is not yet allowed. */
  isCurrent(value: Uint8Array): boolean {
    if (!this.#mayWrite()) return true;
    const { writer } = this;
    if (writer.prefix === '') return !isEncrypted(value);
    return startsWith(value, writer.prefix) && (writer.isCurrent?.(value.subarray(writer.prefix.length)) ?? true);
  }
}

/** Returns the prefix up to the key name, such as `k8s:enc:aescbc:v1:key1:`, or `no encryption` for plaintext. */
export function describePrefix(value: Uint8Array): string {
  const text = Buffer.from(value.subarray(0, 200)).toString('latin1');
  return /^k8s:enc:[^:]*:[^:]*:[^:]*:/.exec(text)?.[0] ?? 'no encryption';
}
