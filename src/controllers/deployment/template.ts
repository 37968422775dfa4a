/** Matches ReplicaSets to pod templates. Pure. */
import type { ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import type { PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import { isSameTemplate } from '../workloads/template-hash.ts';

/**
 * Returns the oldest ReplicaSet with this template. There may be several after a hash collision or a change of
 * defaults.
 */
export function findNewSet(sets: readonly ReplicaSet[], template: PodTemplateSpec): ReplicaSet | undefined {
  return byAge(sets).find((set) => isSameTemplate(set.spec?.template, template));
}

/** Returns a copy of `sets`, sorted oldest first. */
export function byAge(sets: readonly ReplicaSet[]): ReplicaSet[] {
  const age = (set: ReplicaSet) => Date.parse(set.metadata?.creationTimestamp ?? '') || 0;
  return [...sets].sort((a, b) => age(a) - age(b) || (a.metadata!.name! < b.metadata!.name! ? -1 : 1));
}

/** @deprecated Use src/controllers/workloads/template-hash.ts. */
export { hashLabel, isSameTemplate, templateHash } from '../workloads/template-hash.ts';
