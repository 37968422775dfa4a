/**
 * A quarantine record: which loop must skip which object, and why. Pure.
 *
 * It is stored as JSON in a ConfigMap of `kube-system`. An annotation on the object would not do: tenants could forge
 * it, their webhooks could refuse it, and a Deployment would copy it to its ReplicaSets.
 */
import { createHash } from 'node:crypto';
import type { ConfigMap } from '../../api/generated/types/core-v1.ts';
import type { GroupVersionResource } from '../../api/types.ts';

export const recordNamespace = 'kube-system';
export const recordLabel = 'trimast.io/quarantine';

export interface Subject extends GroupVersionResource {
  readonly loop: string;
  /** Empty for cluster-scoped objects. */
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The object's generation at the time of the fault, or 0 if unknown. */
  readonly generation: number;
}

/**
 * The states of a quarantine record:
 *
 * - `suspected`: a master is stuck on the object, or died while it was stuck. Other masters skip the object briefly.
 * - `lapsed`: a suspicion that was neither withdrawn nor confirmed. The object is not skipped.
 * - `failing`: reconciling the object keeps throwing. It is skipped for a limited time.
 * - `fatal`: the object blocked or crashed a master. It is skipped until its spec changes or the record is deleted.
 */
const states = ['suspected', 'lapsed', 'failing', 'fatal'] as const;

export interface QuarantineRecord {
  readonly subject: Subject;
  readonly state: (typeof states)[number];
  /** The text that completes the sentence "The loop …". */
  readonly reason: string;
  /** Identifies the run of the master process that reported the record. */
  readonly reporter: string;
  /** The fingerprint of the object's spec. The watchdog cannot read the object, so the first review adds it. */
  readonly fingerprint?: string;
}

/** The key includes the namespace, because a pod can name any UID as its owner. */
export function subjectKey({ loop, namespace, uid }: Subject): string {
  return `${loop} ${namespace} ${uid}`;
}

export function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 16);
}

export function recordName({ subject, state }: QuarantineRecord): string {
  return `quarantine-${state}-${digest(subjectKey(subject))}`;
}

export function toConfigMap(record: QuarantineRecord): ConfigMap {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { namespace: recordNamespace, name: recordName(record), labels: { [recordLabel]: record.state } },
    data: { record: JSON.stringify(record) },
  };
}

/** Returns undefined for an invalid record, such as one from a later version or one that was edited by hand. */
export function fromConfigMap(map: ConfigMap | undefined): QuarantineRecord | undefined {
  try {
    const record = JSON.parse(map?.data?.record ?? '') as QuarantineRecord;
    const { loop, group, version, resource, namespace, name, uid } = record.subject;
    const isWhole = [loop, group, version, resource, namespace, name, uid].every((text) => typeof text === 'string');
    return isWhole && states.includes(record.state) && recordName(record) === map?.metadata?.name ? record : undefined;
  } catch {
    return undefined;
  }
}
