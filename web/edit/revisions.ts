/**
 * The current and earlier pod templates of a workload. Deployments keep them in ReplicaSets, and StatefulSets and
 * DaemonSets in ControllerRevisions.
 */
import type { KubernetesObject } from '../api/object.ts';
import type { JsonRecord } from './values.ts';

export interface Revision {
  readonly number: number;
  readonly createdMs: number;
  /** The annotation `kubernetes.io/change-cause`. */
  readonly cause: string;
  readonly template: JsonRecord;
}

const annotation = 'deployment.kubernetes.io/revision';
const hash = 'pod-template-hash';

/** Returns the workload's revisions, newest first. */
export function revisionsOf({ metadata: { uid } }: KubernetesObject, kept: readonly KubernetesObject[]): Revision[] {
  return kept
    .filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid))
    .map(read)
    .filter(({ number }) => number > 0)
    .sort((a, b) => b.number - a.number);
}

function read(object: KubernetesObject): Revision {
  const { annotations = {}, creationTimestamp = '' } = object.metadata;
  const { revision, data, spec } = object as KubernetesObject & { revision?: number; data?: unknown };
  const template = { ...(Object(Object(data).spec).template ?? Object(spec).template) };
  // Remove the hash label, which the Deployment controller adds to each ReplicaSet's template.
  if (template.metadata?.labels?.[hash]) {
    const { [hash]: _, ...labels } = template.metadata.labels;
    template.metadata = { ...template.metadata, labels };
  }
  delete template.$patch;
  return {
    number: revision ?? Number(annotations[annotation] ?? 0),
    createdMs: Date.parse(creationTimestamp),
    cause: annotations['kubernetes.io/change-cause'] ?? '',
    template,
  };
}
