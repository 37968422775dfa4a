/**
 * Re-encrypts values that are in plaintext or under an old key. The leader makes one pass over all encrypted kinds, and
 * a new leader finds the remaining values by scanning again. An object that changes meanwhile is skipped, because that
 * write already used the current key.
 */

import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';
import { type KeyValue, type ObjectStore, prefixEnd, StoreError } from '../../store/types.ts';
import { describePrefix } from './cipher.ts';
import { type EncryptedKinds, prefixOf } from './encrypted-kinds.ts';

/** The number of objects examined per event loop turn. */
const pageSize = 200;
/**
 * The batch size and the pause after each batch. They allow at most 200 writes per second, to limit the effect on
 * clients.
 */
const batchSize = 20;
const pauseMs = 100;

export interface KindCount {
  /** For example `secrets` or `deployments.apps`. */
  readonly kind: string;
  readonly objects: number;
  /** Object counts by stored form, such as `k8s:enc:aescbc:v1:key1:` or `no encryption`. */
  readonly forms: Readonly<Record<string, number>>;
  /** The number of objects that need re-encryption. */
  readonly stale: number;
}

export interface RewriteOptions {
  /** `raw` holds ciphertext, and `store` is its decrypting view. */
  readonly raw: ObjectStore;
  readonly store: ObjectStore;
  readonly kinds: EncryptedKinds;
  readonly clock: Clock;
  readonly fenceTerm: number;
  readonly signal: AbortSignal;
}

/** Yields the prefix `/registry/GROUP/RESOURCE/` of every kind that has stored objects. */
export function* storedKinds(store: Pick<ObjectStore, 'range'>): Generator<string> {
  for (let key = '/registry/'; ; ) {
    const [first] = store.range({ key, end: prefixEnd('/registry/'), limit: 1, keysOnly: true, uncounted: true }).items;
    if (!first) return;
    const prefix = prefixOf(first.key);
    if (prefix !== undefined) yield prefix;
    key = prefix === undefined ? `${first.key}\0` : prefixEnd(prefix);
  }
}

/** Yields the items in pages, and lets the event loop run between them. */
export async function* pages(store: Pick<ObjectStore, 'range'>, prefix: string): AsyncGenerator<readonly KeyValue[]> {
  for (let key = prefix; ; ) {
    const { items, more } = store.range({ key, end: prefixEnd(prefix), limit: pageSize, uncounted: true });
    if (items.length > 0) yield items;
    if (!more) return;
    key = `${items.at(-1)!.key}\0`;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Counts this replica's objects of each encrypted kind by stored form. */
export async function countForms(store: Pick<ObjectStore, 'range'>, kinds: EncryptedKinds): Promise<KindCount[]> {
  const counts: KindCount[] = [];
  for (const prefix of [...storedKinds(store)]) {
    const ciphers = kinds.ciphersFor(prefix);
    if (!ciphers) continue;
    const forms: Record<string, number> = {};
    let objects = 0;
    let stale = 0;
    for await (const items of pages(store, prefix)) {
      for (const { value } of items) {
        const form = describePrefix(value);
        forms[form] = (forms[form] ?? 0) + 1;
        if (!ciphers.isCurrent(value)) stale++;
      }
      objects += items.length;
    }
    const [, , group, resource] = prefix.split('/');
    counts.push({ kind: group === 'core' ? resource! : `${resource}.${group}`, objects, forms, stale });
  }
  return counts;
}

export interface Rewritten {
  readonly written: number;
  /** The error message for each key that could not be rewritten. */
  readonly failures: ReadonlyMap<string, string>;
}

/**
 * Makes one pass over the encrypted kinds.
 *
 * @throws StoreError if this master loses leadership or quorum
 */
export async function rewriteStale(options: RewriteOptions): Promise<Rewritten> {
  const { raw, kinds, clock, signal } = options;
  const failures = new Map<string, string>();
  let written = 0;
  for (const prefix of [...storedKinds(raw)]) {
    const ciphers = kinds.ciphersFor(prefix);
    if (!ciphers) continue;
    await ciphers.writer.prepare?.();
    for await (const items of pages(raw, prefix)) {
      const stale = items.filter(({ value }) => !ciphers.isCurrent(value));
      for (let at = 0; at < stale.length; at += batchSize) {
        if (signal.aborted) return { written, failures };
        const batch = stale.slice(at, at + batchSize);
        await Promise.all(batch.map((item) => rewriteOne(item, options, failures)));
        written += batch.length;
        await sleep(pauseMs, { clock });
      }
    }
  }
  return { written: written - failures.size, failures };
}

async function rewriteOne(
  { key, modRevision }: KeyValue,
  { store, fenceTerm }: RewriteOptions,
  failures: Map<string, string>,
): Promise<void> {
  const item = store.get(key);
  if (item?.modRevision !== modRevision) return;
  let value: Uint8Array;
  try {
    value = item.value;
  } catch (error) {
    failures.set(key, (error as Error).message);
    return;
  }
  try {
    await store.transact(
      {
        compare: [{ key, target: 'modRevision', operator: '=', operand: modRevision }],
        success: [{ type: 'put', key, value, ignoreLease: true }],
      },
      { fenceTerm },
    );
  } catch (error) {
    // Encryption would push this value over the size limit. Record the failure and continue with the others.
    if (!(error instanceof StoreError && error.code === 'too-large')) throw error;
    failures.set(key, error.message);
  }
}
