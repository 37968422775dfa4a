/** Decides the next state of a quarantine record. Pure. */
import type { KubernetesObject } from '../../api/types.ts';
import { handlersLoop, schedulerLoop } from '../../client/object-guard.ts';
import { digest, type QuarantineRecord } from './record.ts';

/** A suspicion lasts this long after its last renewal. */
const suspectedMs = 30_000;
const lapsedMs = 60 * 60_000;
export const failingMs = 10 * 60_000;
/**
 * How long a record of the scheduler or the watch handlers outlives its deleted object, so that the garbage collector
 * has time to delete a workload's pods.
 */
const podsLingerMs = 60_000;

const collectorFinalizers = ['foregroundDeletion', 'orphan'];

export interface Observation {
  readonly record: QuarantineRecord;
  /** The monotonic time since this master first saw the record or its last renewal. */
  readonly ageMs: number;
  /** Whether this process reported the record. */
  readonly isOwn: boolean;
  /** Whether the same subject has a record in that state. */
  readonly has: (state: QuarantineRecord['state']) => boolean;
  /** Undefined if the object no longer exists. */
  readonly object: KubernetesObject | undefined;
  readonly goneForMs: number;
}

/** Returns the same record, its replacement, or undefined to remove it. */
export function review({ record, ageMs, isOwn, has, object, goneForMs }: Observation): QuarantineRecord | undefined {
  const { subject, state, fingerprint } = record;
  if (state !== 'fatal' && has('fatal')) return undefined;
  if (state === 'lapsed') return object && ageMs < lapsedMs ? record : undefined;
  if (state === 'suspected') {
    // Removes this process's own suspicion: if it can run the review, it is no longer stuck.
    if (isOwn) return undefined;
    if (ageMs < suspectedMs) return record;
    // A single death of a master may be a kill or a power loss, so the object is blamed only at the second death.
    return has('lapsed')
      ? { ...record, state: 'fatal', reason: 'was stuck on two occasions when a master died' }
      : { ...record, state: 'lapsed' };
  }
  if (state === 'failing' && ageMs >= failingMs) return undefined;
  if (!object)
    return [schedulerLoop, handlersLoop].includes(subject.loop) && goneForMs < podsLingerMs ? record : undefined;
  if (fingerprint !== undefined) return fingerprint === fingerprintOf(object) ? record : undefined;
  const { generation, deletionTimestamp } = object.metadata ?? {};
  const hasChanged = subject.generation > 0 && generation !== subject.generation && !deletionTimestamp;
  return hasChanged ? undefined : { ...record, fingerprint: fingerprintOf(object) };
}

/**
 * Hashes the object without its metadata and status. A deletion that may wait for the loop's finalizer also changes the
 * hash, so that the loop gets one more try.
 */
function fingerprintOf({ metadata, status: _, ...content }: KubernetesObject): string {
  const hasFinalizer =
    content.kind === 'Namespace' || metadata?.finalizers?.some((name) => !collectorFinalizers.includes(name));
  return digest([sorted(content), Boolean(metadata?.deletionTimestamp && hasFinalizer)]);
}

/** Sorts keys recursively, because writes may reorder fields. */
function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  return Object.keys(value)
    .sort()
    .map((field) => [field, sorted(Reflect.get(value, field))]);
}
