/** How many pods those that control these pods want: what a budget in per cent, or of the unavailable, is measured by. */
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod, ReplicationController } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { controllerOf } from '../shared/owners.ts';

/** As the caches have them, by `NAMESPACE/NAME`. */
export interface Scalable {
  readonly replicaSets: (key: string) => ReplicaSet | undefined;
  readonly deployments: (key: string) => Deployment | undefined;
  readonly statefulSets: (key: string) => StatefulSet | undefined;
  readonly replicationControllers: (key: string) => ReplicationController | undefined;
  /** A controller of another kind, as its `/scale` showed it. Absent: no other kind has a scale. */
  readonly others?: ((reference: OwnerReference) => Owner | undefined | 'unknown kind') | undefined;
}

export type Expected = { readonly replicas: number } | { readonly problem: string };

/** Pods that nobody controls, or whose controller is going, count for nothing. */
export function expectedReplicas(pods: readonly Pod[], scalable: Scalable): Expected {
  const replicas = new Map<string, number>();
  for (const pod of pods) {
    const reference = controllerOf(pod);
    if (!reference) continue;
    const key = `${pod.metadata?.namespace}/${reference.name}`;
    const owner = find(reference, key, scalable);
    if (owner === 'unknown kind') {
      const { kind, name } = reference;
      return { problem: `${kind} "${name}", the controller of pod "${pod.metadata?.name}", has no scale` };
    }
    if (owner?.metadata?.uid !== reference.uid) continue;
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

/** In a roll-out no ReplicaSet has the size that is wanted; its Deployment has, for all of its sets. */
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
