/**
 * Computes the desired replicas of the pods' controllers. Percentages and maxUnavailable in a budget refer to this
 * number.
 */
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod, ReplicationController } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { controllerOf } from '../shared/owners.ts';
import { isActive } from '../shared/pods.ts';

/** Looks up cached controllers by `NAMESPACE/NAME`. */
export interface Scalable {
  readonly replicaSets: (key: string) => ReplicaSet | undefined;
  readonly deployments: (key: string) => Deployment | undefined;
  readonly statefulSets: (key: string) => StatefulSet | undefined;
  readonly replicationControllers: (key: string) => ReplicationController | undefined;
  /** Looks up the `/scale` of a controller of another kind. If absent, other kinds have no scale. */
  readonly others?: ((reference: OwnerReference) => Owner | undefined | 'unknown kind') | undefined;
}

export type Expected = { readonly replicas: number } | { readonly problem: string };

/**
 * Sums the desired replicas of the pods' controllers, ignoring pods without a controller. Returns a problem if a
 * controller has no scale subresource, or if an active pod's controller is deleted. Such a pod would count as healthy
 * but not as expected, and so allow other evictions just before it is garbage-collected.
 */
export function expectedReplicas(pods: readonly Pod[], scalable: Scalable): Expected {
  const replicas = new Map<string, number>();
  for (const pod of pods) {
    const reference = controllerOf(pod);
    if (!reference) continue;
    const key = `${pod.metadata?.namespace}/${reference.name}`;
    const owner = find(reference, key, scalable);
    if (owner === 'unknown kind') {
      const { kind, name } = reference;
      return { problem: `${kind} "${name}", the controller of pod "${pod.metadata?.name}", has no scale subresource` };
    }
    if (owner?.metadata?.uid !== reference.uid) {
      if (!isActive(pod)) continue;
      const { kind, name } = reference;
      return { problem: `${kind} "${name}", the controller of pod "${pod.metadata?.name}", does not exist` };
    }
    const scaled = deploymentOf(owner, scalable) ?? owner;
    replicas.set(scaled.metadata?.uid ?? '', scaled.spec?.replicas ?? 1);
  }
  return { replicas: [...replicas.values()].reduce((sum, count) => sum + count, 0) };
}

export type Owner = TypedObject & { readonly spec?: { readonly replicas?: number | undefined } | undefined };

function find(reference: OwnerReference, key: string, scalable: Scalable): Owner | undefined | 'unknown kind' {
  switch (`${groupOf(reference.apiVersion)}/${reference.kind}`) {
    case 'apps/Deployment':
      return scalable.deployments(key);
    case 'apps/ReplicaSet':
      return scalable.replicaSets(key);
    case 'apps/StatefulSet':
      return scalable.statefulSets(key);
    case '/ReplicationController':
      return scalable.replicationControllers(key);
    default:
      return scalable.others ? scalable.others(reference) : 'unknown kind';
  }
}

/**
 * Returns the Deployment that controls `owner`, if any. During a rollout, only the Deployment has the desired size; its
 * ReplicaSets each have a part.
 */
function deploymentOf(owner: Owner, scalable: Scalable): Owner | undefined {
  const reference = controllerOf(owner);
  if (reference?.kind !== 'Deployment') return undefined;
  const deployment = scalable.deployments(`${owner.metadata?.namespace}/${reference.name}`);
  return deployment?.metadata?.uid === reference.uid ? deployment : undefined;
}

export function groupOf(apiVersion: string): string {
  const slash = apiVersion.indexOf('/');
  return slash < 0 ? '' : apiVersion.slice(0, slash);
}
