/**
 * Updates an object optimistically: reads it, derives the next state, and writes that if the object is unchanged.
 * Otherwise it retries with the fresh object. This replica may lag, so an error from `change` is returned only after
 * the read is confirmed to be current.
 */

import type { ResourceDefinition } from '../api/definition.ts';
import { encodeChanged, encodeForStorage } from '../api/storage-codec.ts';
import { storedValue } from '../api/stored-value.ts';
import type { KubernetesObject } from '../api/types.ts';
import { KeyedSemaphore } from '../lib/async/keyed-semaphore.ts';
import type { Compare, KeyValue, Operation, TransactionResult } from '../store/types.ts';
import type { Charge, TransactionPart } from './admission/types.ts';
import type { ApiCore } from './core.ts';
import { readable, storedBytes } from './custom-resources/stored-form.ts';
import { isStale } from './encryption/encrypted-store.ts';
import { notFound, objectModified } from './errors.ts';
import { objectKey } from './keys.ts';
import { timedTransact } from './metrics/store-metrics.ts';
import { decodeLean, decodeShared, heldRecord, noteWritten, type ObjectRecord, recordOf } from './object-record.ts';
import { linearizableTimeoutMs } from './resource-version.ts';
import { withStoreErrors } from './store-errors.ts';
import type { RequestContext } from './types.ts';
import { writeTurn } from './write-turn.ts';

/** How long conflicts are retried before the caller gets a Conflict. Equals kube-apiserver's write timeout. */
const retryForMs = 34_000;
/**
 * The number of attempts before a writer joins a per-object queue. Only one concurrent attempt can win, so without the
 * queue n racing writers would append about n² entries to the Raft log.
 */
const unqueuedAttempts = 2;
const contended = new KeyedSemaphore();

/** The write that a change requests. `keep` means that nothing is written. */
export type Change =
  | {
      readonly type: 'put' | 'delete';
      readonly object: KubernetesObject;
      /** The encoded object, if already known. In that case `object` may lack its `managedFields`. */
      readonly bytes?: Uint8Array | undefined;
      readonly charge?: Charge | undefined;
    }
  | { readonly type: 'keep' };

export interface ChangeOptions {
  readonly definition: ResourceDefinition;
  readonly namespace: string | undefined;
  readonly name: string;
  readonly dryRun: boolean;
  /** Called again after a conflict. Throws an ApiError to reject the change. */
  change(current: ObjectRecord): Change | Promise<Change>;
}

export interface ChangeResult {
  /** The resulting object. For a deletion, its last state with the deletion's revision. */
  readonly record: ObjectRecord;
  readonly deleted: boolean;
}

export async function changeObject(
  core: ApiCore,
  context: RequestContext,
  options: ChangeOptions,
): Promise<ChangeResult> {
  const first = await tryChange(core, context, options, (attempt) => attempt < unqueuedAttempts);
  if (first) return first;
  const { definition, namespace, name } = options;
  const untilMs = performance.now() + retryForMs;
  const queued = await contended.run(objectKey(definition, namespace, name), () =>
    tryChange(core, context, options, () => !context.signal?.aborted && performance.now() < untilMs),
  );
  if (!queued) throw objectModified(definition, name);
  return queued;
}

/** Returns undefined if `mayTry` ends the attempts before one has completed without a conflict. */
async function tryChange(
  core: ApiCore,
  context: RequestContext,
  options: ChangeOptions,
  mayTry: (attempt: number) => boolean,
): Promise<ChangeResult | undefined> {
  const { definition, namespace, name } = options;
  const key = objectKey(definition, namespace, name);
  const turn = writeTurn(context, definition);
  if (turn) await turn;
  let current = core.store.get(key);
  let confirmed = false;
  const allocator = core.allocators.get(`${definition.resource}.${definition.group}`);
  for (let attempt = 0; mayTry(attempt); ) {
    let change: Change | undefined;
    let value: Uint8Array | undefined;
    let failure: unknown;
    let allocated: TransactionPart | undefined;
    const record = current && heldRecord(current, core.held.at(definition, { namespace, name }, current.modRevision));
    try {
      if (!record) throw notFound(definition, name);
      change = await options.change(await readable(definition, record));
      if (change.type !== 'keep') {
        const wanted = change.type === 'put' ? change.object : undefined;
        allocated = allocator?.plan(wanted, decodeShared(record));
        value = change.bytes ?? (await bytesAfter(definition, record, change.object));
      }
    } catch (error) {
      failure = error;
      change = undefined;
    }
    const unchanged =
      change?.type === 'keep' || (change?.type === 'put' && sameBytes(value, record?.value) && !isStale(current));
    if (!change || !current || !record || unchanged || options.dryRun) {
      // Nothing is written, so no transaction can confirm that the read was current. A linearizable read does that
      // instead.
      if (!confirmed) {
        confirmed = true;
        const seen = current?.modRevision;
        await withStoreErrors(() =>
          core.store.linearizable({ signal: context.signal, timeoutMs: linearizableTimeoutMs }),
        );
        current = core.store.get(key);
        if (current?.modRevision !== seen) continue;
      }
      if (!change || !current) throw failure;
      if (unchanged) return { record: await readable(definition, recordOf(current)), deleted: false };
      if (change.type === 'put') await change.charge?.plan();
      return {
        record: { value: shownBytes(definition, change, value!), revision: current.modRevision },
        deleted: change.type === 'delete',
      };
    }
    if (change.type === 'put')
      noteWritten(key, value!, definition.custom ? undefined : storedAfter(record, change.object));
    const result = await write(core, context, { definition, key, current, change, value: value!, allocated });
    if (result.succeeded) {
      const record = { key, value: shownBytes(definition, change, value!), revision: result.revision };
      return { record, deleted: change.type === 'delete' };
    }
    const [fresh] = result.results;
    current = fresh?.type === 'range' ? fresh.items[0] : undefined;
    confirmed = true;
    attempt++;
    // All conflicting writes in one Raft log entry fail at the same moment. Each calls `writeTurn` before retrying, so
    // that the retries are spread out.
    const next = mayTry(attempt) ? writeTurn(context, definition) : undefined;
    if (next) {
      await next;
      current = core.store.get(key);
    }
  }
  return undefined;
}

/** For built-in kinds, only the changed parts are re-encoded. */
async function bytesAfter(
  definition: ResourceDefinition,
  record: ObjectRecord,
  object: KubernetesObject,
): Promise<Uint8Array> {
  if (definition.custom) return storedBytes(definition, object);
  return encodeChanged(record.value, decodeShared(record), object);
}

/** Returns the object as a later read would decode it. Unchanged parts are shared with the record's decoded object. */
function storedAfter(record: ObjectRecord, object: KubernetesObject): KubernetesObject {
  return storedValue(object, object.metadata?.managedFields ? decodeShared(record) : decodeLean(record));
}

/** Returns the bytes for the response. A custom resource is returned in the requested version, not the stored one. */
function shownBytes(definition: ResourceDefinition, change: Change, stored: Uint8Array): Uint8Array {
  return definition.custom && change.type !== 'keep' ? encodeForStorage(change.object) : stored;
}

interface Write {
  readonly definition: ResourceDefinition;
  readonly key: string;
  readonly current: KeyValue;
  readonly change: Change;
  readonly value: Uint8Array;
  readonly allocated: TransactionPart | undefined;
}

async function write(
  core: ApiCore,
  context: RequestContext,
  { definition, key, current, change, value, allocated }: Write,
): Promise<TransactionResult> {
  const compare: Compare[] = [{ key, target: 'modRevision', operator: '=', operand: current.modRevision }];
  const success: Operation[] = [change.type === 'delete' ? { type: 'delete', key } : { type: 'put', key, value }];
  const charge = change.type === 'put' ? change.charge : undefined;
  const leave = await charge?.enter();
  try {
    const part = await charge?.plan();
    for (const { compare: holds, success: writes } of [part, allocated].filter((one) => one !== undefined)) {
      compare.push(...holds);
      success.push(...writes);
    }
    // Like every write, this one is not cancelled when its client disconnects (see verbs/create.ts).
    const options = { fenceTerm: context.fenceTerm };
    const transaction = { compare, success, failure: [{ type: 'range' as const, key }] };
    const operation = change.type === 'delete' ? 'delete' : 'update';
    return await withStoreErrors(() => timedTransact(core.store, operation, definition, transaction, options));
  } finally {
    leave?.();
  }
}

function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a !== undefined && b !== undefined && Buffer.compare(a, b) === 0;
}
