/**
 * The types of the single-pod scheduling functions that release faf274d exported. They decide without writing anything,
 * and know neither volumes nor devices. The scheduler does not use this directory.
 */
import type { Resources } from '../../api/meta/pod-resources.ts';
import type { FlatPod } from '../../scheduler/flat-pod.ts';
import type { NodeInfo } from '../../scheduler/types.ts';

export type { FlatPod };

export interface FlatNode extends Pick<NodeInfo, 'name' | 'labels' | 'taints' | 'unschedulable' | 'scoredUse'> {
  readonly allocatable: Resources;
  readonly requested: Resources;
  readonly pods: ReadonlyMap<string, FlatPod>;
  /** The pods that have anti-affinity terms. */
  readonly antiAffinePods: ReadonlyMap<string, FlatPod>;
}

export interface FilterPlugin {
  readonly name: string;
  /** Returns why the pod cannot run on the node, or undefined if it can. */
  filter(pod: FlatPod, node: FlatNode): string | undefined;
}

export interface ScorePlugin {
  readonly name: string;
  readonly weight: number;
  /** Returns a score from 0 to 100 for each node. */
  score(pod: FlatPod, nodes: readonly FlatNode[]): number[];
}
