/**
 * Reads the facts of health checks from this master's replica. Nothing is watched or polled. A read walks the keys of
 * one resource, and decodes only the objects that have changed since the previous read.
 */
import { setImmediate } from 'node:timers/promises';
import { decodeWithoutManagedFields } from '../../api/storage-codec.ts';
import { collectionRange, objectKey } from '../../apiserver/keys.ts';
import type { Selection } from '../../health/check.ts';
import type { KeyValue, Store } from '../../store/types.ts';

/** The event loop gets a turn after this many objects. */
const pageSize = 250;

type Known = ReadonlyMap<string, { readonly modRevision: number; readonly fact: unknown }>;

export class StoredFacts {
  readonly #store: Pick<Store, 'range'>;
  readonly #known = new WeakMap<Selection<unknown>, Known>();

  constructor(store: Pick<Store, 'range'>) {
    this.#store = store;
  }

  async read<Fact>(selection: Selection<Fact>): Promise<Fact[]> {
    const before = this.#known.get(selection);
    const after = new Map<string, { modRevision: number; fact: unknown }>();
    const { resource, only } = selection;
    const { key: first, end } = only
      ? { key: objectKey(resource, only.namespace, only.name), end: undefined }
      : collectionRange(resource, undefined);
    for (let key = first; ; await setImmediate()) {
      const { items }: { items: readonly KeyValue[] } = this.#store.range({
        key,
        end,
        limit: pageSize,
        uncounted: true,
      });
      for (const item of items) {
        const { modRevision } = item;
        const known = before?.get(item.key);
        const decode = () => selection.select(decodeWithoutManagedFields(item.value, modRevision));
        after.set(item.key, known?.modRevision === modRevision ? known : { modRevision, fact: decode() });
      }
      if (items.length < pageSize) break;
      key = `${items.at(-1)!.key}\0`;
    }
    this.#known.set(selection, after);
    return [...after.values()].map(({ fact }) => fact as Fact).filter((fact) => fact !== undefined);
  }
}
