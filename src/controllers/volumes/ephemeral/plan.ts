/** Computes the claims that a pod's ephemeral volumes need. The pod owns each of them. Pure. */
import type { PersistentVolumeClaim, Pod } from '../../../api/generated/types/core-v1.ts';
import { claimNameOf } from '../../../api/meta/pod-claims.ts';
import { controllerOf, controllerReference } from '../../shared/owners.ts';

export interface EphemeralPlan {
  readonly create: readonly PersistentVolumeClaim[];
  /** Messages for volumes whose claim name is taken, with the Kubernetes wording. */
  readonly conflicts: readonly string[];
}

/** `find` looks up a claim by name in the pod's namespace. */
export function planEphemeral(pod: Pod, find: (name: string) => PersistentVolumeClaim | undefined): EphemeralPlan {
  const create: PersistentVolumeClaim[] = [];
  const conflicts: string[] = [];
  const { namespace, name: podName, uid } = pod.metadata!;
  for (const volume of pod.spec?.volumes ?? []) {
    const template = volume.ephemeral?.volumeClaimTemplate;
    if (!template) continue;
    const name = claimNameOf(podName, volume)!;
    const claim = find(name);
    if (!claim) {
      const { labels, annotations } = template.metadata ?? {};
      const ownerReferences = [controllerReference(pod, 'v1', 'Pod')];
      create.push({
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { namespace, name, labels, annotations, ownerReferences },
        spec: template.spec,
      });
    } else if (controllerOf(claim)?.uid !== uid) {
      const why = `PVC ${namespace}/${name} was not created for pod ${namespace}/${podName} (pod is not owner)`;
      conflicts.push(`ephemeral volume ${volume.name}: ${why}`);
    }
  }
  return { create, conflicts };
}
