/** Groups unhealthy pods by workload and status, so that one large workload cannot crowd out the others. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { printedStatus } from '../../api/kinds/pod/printed-status.ts';

export interface UnhealthyPods {
  readonly namespace: string;
  /** The name of the group's first pod. */
  readonly name: string;
  /** The status that kubectl prints. */
  readonly text: string;
  /**
   * `kind` is the resource with its group, such as `deployments.apps`. Absent if the pod has no controller, or its
   * controller's kind is not in `workloadKinds`.
   */
  readonly workload?: { readonly kind: string; readonly name: string };
  /** The number of pods in the group. Absent if there is only one. */
  readonly count?: number;
}

const workloadKinds: Readonly<Record<string, string>> = {
  'apps/v1 ReplicaSet': 'replicasets.apps',
  'apps/v1 StatefulSet': 'statefulsets.apps',
  'apps/v1 DaemonSet': 'daemonsets.apps',
  'batch/v1 Job': 'jobs.batch',
  'v1 ReplicationController': 'replicationcontrollers',
};

export function groupUnhealthy(pods: readonly Pod[]): UnhealthyPods[] {
  const groups = new Map<string, UnhealthyPods>();
  for (const pod of pods) {
    const { namespace = '', name = '' } = pod.metadata ?? {};
    const text = printedStatus(pod).status;
    const workload = workloadOf(pod);
    const key = `${namespace}/${workload?.kind}/${workload?.name ?? name}/${text}`;
    const known = groups.get(key);
    groups.set(
      key,
      known ? { ...known, count: (known.count ?? 1) + 1 } : { namespace, name, text, ...(workload && { workload }) },
    );
  }
  return [...groups.values()];
}

function workloadOf({ metadata }: Pod): UnhealthyPods['workload'] {
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller);
  const kind = owner && workloadKinds[`${owner.apiVersion} ${owner.kind}`];
  if (!kind) return undefined;
  // A Deployment names its ReplicaSets after itself and the hash of their template.
  const hash = metadata?.labels?.['pod-template-hash'];
  if (owner.kind === 'ReplicaSet' && hash && owner.name.endsWith(`-${hash}`))
    return { kind: 'deployments.apps', name: owner.name.slice(0, -hash.length - 1) };
  return { kind, name: owner.name };
}
