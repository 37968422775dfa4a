/** Maps store keys to the ciphers of their kinds. */
import { type KeyRange, prefixEnd } from '../../store/types.ts';
import type { CipherList } from './cipher.ts';

export interface StoredKind {
  /** Empty for the core group. */
  readonly group: string;
  readonly resource: string;
}

/** Returns undefined if the kind is stored in plaintext. */
export type CiphersOfKind = (kind: StoredKind) => CipherList | undefined;

const root = '/registry/';

export class EncryptedKinds {
  #choose: CiphersOfKind = () => undefined;
  /** Whether any kind gets its keys from an external service. */
  asksOthers = false;
  /** Keyed by {@link prefixOf}, so there is one entry per kind. */
  readonly #chosen = new Map<string, CipherList | undefined>();
  /** The most recent prefix, cached because consecutive writes usually have the same kind. */
  #last: string | undefined;

  /** Replaces the ciphers for all later calls. */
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

  /** Whether the range may contain encrypted values. */
  mayTouch({ key, end }: KeyRange): boolean {
    if (end === undefined) return this.ciphersFor(key) !== undefined;
    const prefix = prefixOf(key);
    if (prefix === undefined) return end === '' || (key < prefixEnd(root) && end > root);
    const isOneKind = end !== '' && end <= prefixEnd(prefix);
    return !isOneKind || this.ciphersFor(key) !== undefined;
  }
}

/** Returns `/registry/GROUP/RESOURCE/`, or undefined if the key is not an object's. */
export function prefixOf(key: string): string | undefined {
  if (!key.startsWith(root)) return undefined;
  const group = key.indexOf('/', root.length);
  const resource = group < 0 ? -1 : key.indexOf('/', group + 1);
  // Trimast's internal keys (members, node ports, data keys) have no kind.
  return resource < 0 || key.startsWith('trimast/', root.length) ? undefined : key.slice(0, resource + 1);
}
