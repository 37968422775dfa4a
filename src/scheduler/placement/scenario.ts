/** Describes a sequence of cluster changes as data, so that it can be replayed against any scheduler. */
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { Prng } from '../../lib/prng.ts';

export interface Workload {
  readonly name: string;
  readonly count: number;
  readonly cpu: string;
  readonly memory: string;
  readonly spec?: Partial<PodSpec>;
}

export type Step =
  /** Creates the pods of all workloads round-robin, each after the previous pod has been decided. */
  | { readonly create: readonly Workload[] }
  /** Cordons the node, deletes its pods and creates a copy of each. */
  | { readonly drain: string };

export interface Scenario {
  readonly name: string;
  readonly nodes: readonly Node[];
  readonly steps: readonly Step[];
}

/**
 * Returns the scenario with its nodes shuffled by the seed `order`. Schedulers break ties by node order, and one choice
 * can change the final placement.
 */
export function reordered(scenario: Scenario, order: number): Scenario {
  const prng = new Prng(order);
  const drawn = scenario.nodes.map((node) => ({ node, lot: prng.uint32() }));
  return { ...scenario, nodes: drawn.sort((a, b) => a.lot - b.lot).map(({ node }) => node) };
}

/** Builds one pod of a workload. `owner` is the UID of the workload's ReplicaSet. */
export function podOf({ name, cpu, memory, spec }: Workload, index: number, owner: string): Pod {
  const controller = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: owner, controller: true };
  const containers = [{ name: 'main', image: 'app:1', resources: { requests: { cpu, memory } } }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'default', name: `${name}-${index}`, labels: { app: name }, ownerReferences: [controller] },
    spec: { terminationGracePeriodSeconds: 0, containers, ...spec },
  };
}

/** Returns the pods of the workloads in creation order. */
export function podsOf(workloads: readonly Workload[]): { workload: Workload; index: number }[] {
  const rounds = Math.max(...workloads.map(({ count }) => count));
  return Array.from({ length: rounds }, (_, index) =>
    workloads.filter(({ count }) => index < count).map((workload) => ({ workload, index })),
  ).flat();
}
