/** The fields that released callers of `toPodInfo` read from the pod itself. The scheduler reads `PodInfo.shape`. */
import type { Affinity, Pod, TopologySpreadConstraint } from '../api/generated/types/core-v1.ts';
import { podRequests, type Resources } from '../api/meta/pod-resources.ts';
import type { Labels, PodInfo, PodShape } from './types.ts';

export interface FlatPod
  extends Pick<PodInfo, 'key' | 'uid' | 'namespace' | 'name' | 'nodeName' | 'priority'>,
    Pick<PodShape, 'labels' | 'scoredUse' | 'hostPorts' | 'tolerations' | 'ownerUid'> {
  readonly requests: Resources;
  readonly nodeSelector: Labels;
  readonly affinity: Affinity | undefined;
  readonly topologySpread: readonly TopologySpreadConstraint[];
  readonly schedulingGated: boolean;
}

/** The added fields are not enumerable, so the result still equals `PodReader`'s. */
export function withFlatFields(info: PodInfo, { spec = { containers: [] } }: Pod): PodInfo & FlatPod {
  const { labels, scoredUse, hostPorts, tolerations, ownerUid } = info.shape;
  const fields: Omit<FlatPod, keyof PodInfo> = {
    labels,
    scoredUse,
    hostPorts,
    tolerations,
    ownerUid,
    requests: podRequests(spec),
    nodeSelector: spec.nodeSelector ?? {},
    affinity: spec.affinity,
    topologySpread: spec.topologySpreadConstraints ?? [],
    schedulingGated: info.gates.length > 0,
  };
  for (const [name, value] of Object.entries(fields)) Object.defineProperty(info, name, { value });
  return info as PodInfo & FlatPod;
}
