/** Which kinds are encrypted, by where their objects lie in the store. */
import { type KeyRange, prefixEnd } from '../../store/types.ts';
import type { CipherList } from './cipher.ts';

export interface StoredKind {
  /** Empty for the core group. */
  readonly group: string;
  readonly resource: string;
}

/** Undefined: objects of this kind lie as they are. */
export type CiphersOfKind = (kind: StoredKind) => CipherList | undefined;

const root = '/registry/';

export class EncryptedKinds {
  #choose: CiphersOfKind = () => undefined;
  /** Somebody outside has keys for some of them. */
  asksOthers = false;
  /** By {@link prefixOf}; there are as many as kinds. */
  readonly #chosen = new Map<string, CipherList | undefined>();
  /** The prefix that was asked for last: writes come in rows of one kind. */
  #last: string | undefined;

  /** Others from now on. */
  use(choose: CiphersOfKind, asksOthers: boolean): void {
    this.asksOthers = asksOthers;
    this.#choose = choose;
    this.#chosen.clear();
  }

  ciphersFor(key: string): CipherList | undefined {
    const prefix = this.#last !== undefined && key.startsWith(this.#last) ? this.#last : prefixOf(key);
    if (prefix === undefined) return undefined;
    this.#last = prefix;
    const known = this.#chosen.get(prefix);
    if (known || this.#chosen.has(prefix)) return known;
    const [, , group, resource] = prefix.split('/');
    const ciphers = this.#choose({ group: group === 'core' ? '' : group!, resource: resource! });
    this.#chosen.set(prefix, ciphers);
    return ciphers;
  }

  /** False: no value of the range is encrypted. */
  mayTouch({ key, end }: KeyRange): boolean {
    if (end === undefined) return this.ciphersFor(key) !== undefined;
    const prefix = prefixOf(key);
    if (prefix === undefined) return end === '' || (key < prefixEnd(root) && end > root);
    const isOneKind = end !== '' && end <= prefixEnd(prefix);
    return !isOneKind || this.ciphersFor(key) !== undefined;
  }
}

/** `/registry/GROUP/RESOURCE/`; undefined for keys that are no objects. */
export function prefixOf(key: string): string | undefined {
  if (!key.startsWith(root)) return undefined;
  const group = key.indexOf('/', root.length);
  const resource = group < 0 ? -1 : key.indexOf('/', group + 1);
  // What is ours in there has no kind: members, ports, the data keys.
  return resource < 0 || key.startsWith('trimast/', root.length) ? undefined : key.slice(0, resource + 1);
}
