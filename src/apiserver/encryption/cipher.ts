/** One way to keep values, and how several of them serve one kind: the first writes, all of them read. */
import { ApiError } from '../../api/status.ts';
import type { Compare } from '../../store/types.ts';

/** `context` is the key under which the value lies: a value that is moved to another key does not open there, where the cipher can tell. */
export interface Cipher {
  /** What its values begin with, such as `k8s:enc:aesgcm:v1:key1:`; empty for values that lie as they are. */
  readonly prefix: string;
  seal(plain: Uint8Array, context: string): Uint8Array;
  /** `sealed` is the value without the prefix. @throws Error */
  open(sealed: Uint8Array, context: string): Uint8Array;
  /** False for what it can still open but would write differently now. Absent: it is always so. */
  isCurrent?(sealed: Uint8Array): boolean;
  /** What has to hold where a value that was just sealed stands in the log; else it is sealed anew. */
  guard?(): Compare | undefined;
  /** Has to be over before anything is sealed. Undefined: at once. */
  prepare?(): Promise<void> | undefined;
  /** Has to be over before `sealed` can be opened, where somebody else has to be asked for the key. Undefined: at once. */
  learn?(sealed: Uint8Array): Promise<void> | undefined;
}

/** JSON begins with a brace, so nothing that lies as it is looks like this. */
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

/** Of Kubernetes: "no encryption". */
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

/** The ciphers of one kind: the first writes. */
export class CipherList {
  readonly #first: Cipher;
  readonly #readers: readonly Cipher[];
  readonly #mayWrite: () => boolean;

  /** `mayWrite`: false as long as a master would not understand what is encrypted; then values lie as they are. */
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

  /** What lies as it is can always be read. @throws ApiError InternalError */
  open(value: Uint8Array, context: string): Uint8Array {
    if (!isEncrypted(value)) return value;
    let cause: unknown;
    // Several keys may have the same name, as in Kubernetes.
    for (const cipher of this.#readers) {
      if (!startsWith(value, cipher.prefix)) continue;
      try {
        return cipher.open(value.subarray(cipher.prefix.length), context);
      } catch (error) {
        cause ??= error;
      }
    }
    const why = cause === undefined ? `nobody here knows "${describePrefix(value)}"` : (cause as Error).message;
    throw new UndecryptableError(context, why, cause);
  }

  /** @see Cipher.learn */
  learn(value: Uint8Array): Promise<void> | undefined {
    if (!this.asksOthers || !isEncrypted(value)) return undefined;
    const cipher = this.#readers.find((one) => one.learn && startsWith(value, one.prefix));
    return cipher?.learn?.(value.subarray(cipher.prefix.length));
  }

  /** Somebody outside has keys for it. */
  get asksOthers(): boolean {
    return this.#readers.some((one) => one.learn !== undefined);
  }

  /** Would it be written like this now? Of what may not be written yet: true. */
  isCurrent(value: Uint8Array): boolean {
    if (!this.#mayWrite()) return true;
    const { writer } = this;
    if (writer.prefix === '') return !isEncrypted(value);
    return startsWith(value, writer.prefix) && (writer.isCurrent?.(value.subarray(writer.prefix.length)) ?? true);
  }
}

/** Up to the name of the key: `k8s:enc:aescbc:v1:key1:`. */
export function describePrefix(value: Uint8Array): string {
  const text = Buffer.from(value.subarray(0, 200)).toString('latin1');
  return /^k8s:enc:[^:]*:[^:]*:[^:]*:/.exec(text)?.[0] ?? 'no encryption';
}
