/**
 * Builds the object that restores a deleted one: its last state without the fields that cannot be reused, such as the
 * UID, the status and a pod's node. Pure.
 */
import type { KubernetesObject } from '../api/object.ts';
import { editable } from './own-change.ts';
import { isRecord } from './values.ts';

/** The server generates these labels for each new Job that has no manual selector. */
const labelsOfJobs = new Set(['controller-uid', 'batch.kubernetes.io/controller-uid', 'job-name']);

type Whole = KubernetesObject['metadata'] & { readonly [name: string]: unknown };

export function restored(deleted: KubernetesObject): KubernetesObject {
  const object = editable(deleted);
  const { uid, creationTimestamp, deletionTimestamp, deletionGracePeriodSeconds, selfLink, ...metadata } =
    object.metadata as Whole;
  const { kind } = object as { readonly kind?: string };
  if (kind === 'Pod') return { ...object, metadata, spec: without(object.spec, 'nodeName') };
  if (kind === 'Job') return { ...object, metadata, spec: jobSpec(object.spec) };
  return { ...object, metadata };
}

function jobSpec(spec: unknown): object {
  if (Object(spec).manualSelector) return Object(spec);
  const { template, ...rest } = without(spec, 'selector') as { readonly template?: KubernetesObject };
  const labels = Object.entries(template?.metadata?.labels ?? {}).filter(([name]) => !labelsOfJobs.has(name));
  return {
    ...rest,
    template: { ...template, metadata: { ...template?.metadata, labels: Object.fromEntries(labels) } },
  };
}

function without(value: unknown, name: string): object {
  const { [name]: _, ...rest } = isRecord(value) ? value : {};
  return rest;
}
