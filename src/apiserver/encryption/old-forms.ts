/**
 * Purges the old forms of re-encrypted values. After re-encryption, plaintext and values under old data keys remain in
 * the revision history, the Raft log and snapshots. The leader compacts those revisions, and writes a marker with the
 * log index up to which every master must purge:
 *
 *   { "index": 1234, "rules": "..." }        index 0: there were no old forms
 *
 * Every master acts on the marker, including one that was down when it was written.
 */
import type { Logger } from '../../lib/logger.ts';
import { type ObjectStore, prefixEnd, type Store, StoreError } from '../../store/types.ts';
import type { EncryptedKinds } from './encrypted-kinds.ts';

export const oldFormsKey = '/registry/trimast/encryption/old-forms';

export type CompactableStore = ObjectStore & Pick<Store, 'compact' | 'stateHash'>;

interface Note {
  readonly index: number;
  /** The encryption rules that were in effect. See {@link describeRules}. */
  readonly rules: string;
}

function readNote(store: Pick<ObjectStore, 'get'>): Note | undefined {
  const item = store.get(oldFormsKey);
  return item && (JSON.parse(Buffer.from(item.value).toString('utf8')) as Note);
}

/** Whether the marker was written under these rules. Masters may not have finished purging yet. */
export function isNoted(store: Pick<ObjectStore, 'get'>, rules: string): boolean {
  return readNote(store)?.rules === rules;
}

export interface ForgetOptions {
  readonly raw: CompactableStore;
  readonly kinds: EncryptedKinds;
  readonly rules: string;
  readonly fenceTerm: number;
}

/**
 * Call it only when no current value is stale.
 *
 * @throws StoreError
 */
export async function forgetOldForms({ raw, kinds, rules, fenceTerm }: ForgetOptions): Promise<void> {
  const isComplete = raw.compactedRevision <= 1;
  const last = await lastReplaced(raw, kinds);
  if (last > raw.compactedRevision) await raw.compact(last, { fenceTerm });
  const index = isComplete && last === 0 ? 0 : raw.stateHash().appliedIndex;
  const value = Buffer.from(JSON.stringify({ index, rules } satisfies Note));
  await raw.transact({ compare: [], success: [{ type: 'put', key: oldFormsKey, value }] }, { fenceTerm });
}

/** Returns the last revision in the retained history that replaced or deleted a stale value, or 0 if there is none. */
function lastReplaced(raw: ObjectStore, kinds: EncryptedKinds): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const range = { key: '/registry/', end: prefixEnd('/registry/') };
  let last = 0;
  const watch = raw.watch(
    { ...range, startRevision: raw.compactedRevision + 1 },
    {
      onEvents(events) {
        for (const { previous, current } of events)
          if (previous && kinds.ciphersFor(previous.key)?.isCurrent(previous.value) === false)
            last = current.modRevision;
      },
      onProgress() {
        watch.cancel();
        resolve(last);
      },
      onClose: reject,
    },
  );
  watch.requestProgress();
  return promise;
}

/**
 * Calls `forget` whenever the marker's log index increases, one call at a time. Returns a function that stops watching.
 */
export function followOldForms(
  store: ObjectStore,
  forget: (index: number) => Promise<void>,
  logger: Logger,
): () => void {
  let index = 0;
  let work = Promise.resolve();
  let ended = false;
  let cancel = () => {};
  const look = () => {
    const noted = readNote(store)?.index ?? 0;
    if (noted <= index) return;
    index = noted;
    work = work
      .then(() => forget(noted))
      .catch((error: Error) => {
        if (!ended)
          logger.warn(
            { reason: error.message },
            "could not purge plaintext and values encrypted with old keys from this master's Raft log",
          );
      });
  };
  const follow = () => {
    if (ended) return;
    try {
      const watch = store.watch({ key: oldFormsKey }, { onEvents: look, onClose: () => setImmediate(follow) });
      cancel = () => watch.cancel();
      look();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      setImmediate(follow);
    }
  };
  follow();
  return () => {
    ended = true;
    cancel();
  };
}
