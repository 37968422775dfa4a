/** Helpers for the kinds that start pods: their pod specs, their claims, and the nodes on which their pods may run. */
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Node, PersistentVolumeClaim, Pod, PodSpec, PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import { matchesAnyTerm } from '../../api/meta/node-selector.ts';
import { tolerates } from '../../api/meta/tolerates.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { claimType, cronJobType, type Inventory, type Item, idOf, jobType } from '../model.ts';

export const scalableTypes = ['deployments.apps', 'statefulsets.apps', 'replicasets.apps', 'replicationcontrollers'];
export const workloadTypes = [...scalableTypes, 'daemonsets.apps', jobType, cronJobType, 'pods'];
const hostnameLabel = 'kubernetes.io/hostname';

/** The spec fields of all workload kinds together. Each kind has only some of them. */
export interface WorkloadSpec {
  replicas?: number;
  suspend?: boolean;
  template?: PodTemplateSpec;
  jobTemplate?: { spec?: WorkloadSpec };
  volumeClaimTemplates?: PersistentVolumeClaim[];
  persistentVolumeClaimRetentionPolicy?: { whenScaled?: string };
}

export function specOf(object: KubernetesObject): WorkloadSpec {
  return (object.spec ?? {}) as WorkloadSpec;
}

export function podSpecOf(type: string, object: KubernetesObject): PodSpec | undefined {
  if (type === 'pods') return (object as Pod).spec;
  if (!workloadTypes.includes(type)) return undefined;
  const spec = specOf(object);
  return (spec.jobTemplate?.spec ?? spec).template?.spec;
}

/** Returns the IDs of the source's claims whose names match a StatefulSet's claim templates, grouped by ordinal. */
export function claimsOfSet(set: Item, { source }: { readonly source: Inventory }): string[][] {
  const prefixes = (specOf(set.object).volumeClaimTemplates ?? []).map(({ metadata }) =>
    idOf(claimType, set.namespace, `${metadata?.name}-${set.name}-`),
  );
  const found = prefixes.flatMap((prefix) =>
    source
      .ofType(claimType)
      .filter(({ id }) => id.startsWith(prefix) && /^\d+$/.test(id.slice(prefix.length)))
      .map(({ id }) => ({ id, ordinal: id.slice(prefix.length) })),
  );
  return [...Map.groupBy(found, ({ ordinal }) => ordinal).values()].map((group) => group.map(({ id }) => id));
}

export function isPodFinished({ status }: Pod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

export function isJobFinished({ status }: Job): boolean {
  return (status?.conditions ?? []).some(
    ({ type, status }) => ['Complete', 'Failed'].includes(type) && status === 'True',
  );
}

/** Replaces source node names with target node names in `spec`, in place. */
export function renameNodes(spec: PodSpec, names: ReadonlyMap<string, string>): void {
  const rename = (name: string) => names.get(name) ?? name;
  if (spec.nodeName) spec.nodeName = rename(spec.nodeName);
  if (spec.nodeSelector?.[hostnameLabel]) spec.nodeSelector[hostnameLabel] = rename(spec.nodeSelector[hostnameLabel]);
  const affinity = spec.affinity?.nodeAffinity;
  const terms = [
    ...(affinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []),
    ...(affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ preference }) => preference),
  ];
  for (const requirement of terms.flatMap((term) => [...(term.matchExpressions ?? []), ...(term.matchFields ?? [])]))
    if ([hostnameLabel, 'metadata.name'].includes(requirement.key))
      requirement.values &&= requirement.values.map(rename);
}

/**
 * Checks the node name, selector, required node affinity and taints. Resources and other pods are left to the
 * scheduler.
 */
export function mayRunOn(spec: PodSpec, node: Node): boolean {
  const { name = '', labels = {} } = node.metadata ?? {};
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const taints = (node.spec?.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule');
  return (
    (!spec.nodeName || spec.nodeName === name) &&
    Object.entries(spec.nodeSelector ?? {}).every(([key, value]) => labels[key] === value) &&
    (!required || matchesAnyTerm(required.nodeSelectorTerms, { name, labels })) &&
    taints.every((taint) => spec.tolerations?.some((toleration) => tolerates(toleration, taint)))
  );
}
