/** The nodes and pods that the scheduler benchmarks use. */
import type { Node, Pod, PodSpec } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { ApiClient } from '../../src/client/types.ts';

export const zone = 'topology.kubernetes.io/zone';
export const hostname = 'kubernetes.io/hostname';

export function podOf(workload: string, index: number, cpu: string, spec: Partial<PodSpec> = {}): Pod {
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: workload, uid: workload, controller: true };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      namespace: 'default',
      name: `${workload}-${index}`,
      uid: `${workload}-${index}`,
      labels: { app: workload, 'pod-template-hash': workload },
      ownerReferences: [owner],
    },
    spec: {
      containers: [{ name: 'c', image: 'app:1', resources: { requests: { cpu, memory: '100Mi' } } }],
      ...spec,
    },
  };
}

/**
 * Returns a workload's scheduling constraints. A third of the workloads have none, a third have one of four kinds of
 * affinity, and a third have spread constraints.
 */
export function wishes(workload: number, app: string): Partial<PodSpec> {
  const labelSelector = { matchLabels: { app } };
  if (workload % 3 === 0) return {};
  if (workload % 3 === 2) {
    const constraint = (topologyKey: string, whenUnsatisfiable: string) => ({
      maxSkew: 1,
      topologyKey,
      whenUnsatisfiable,
      labelSelector,
    });
    return { topologySpreadConstraints: [constraint(zone, 'DoNotSchedule'), constraint(hostname, 'ScheduleAnyway')] };
  }
  const required = (topologyKey: string) => ({
    requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector }],
  });
  const preferred = {
    preferredDuringSchedulingIgnoredDuringExecution: [
      { weight: 10, podAffinityTerm: { topologyKey: zone, labelSelector } },
    ],
  };
  const kinds = [
    { podAntiAffinity: required(hostname) },
    { podAffinity: required(zone) },
    { podAffinity: preferred },
    { podAntiAffinity: preferred },
  ];
  return { affinity: kinds[Math.floor(workload / 3) % kinds.length] };
}

const workloads = 300;
const writesAtOnce = 500;

async function makeAll(count: number, make: (index: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += writesAtOnce) {
    const size = Math.min(writesAtOnce, count - first);
    await Promise.all(Array.from({ length: size }, (_, index) => make(first + index)));
  }
}

export interface Load {
  readonly nodes: number;
  /** The number of bound pods, named `old-…`. */
  readonly there: number;
  /** The number of pending pods, named `new-…`. */
  readonly waiting: number;
  /** The number of unschedulable pods, named `hopeless-…`. */
  readonly hopeless?: number;
  /** Whether the bound pods fill the nodes, so that each pending pod has to preempt one. */
  readonly isFull?: boolean;
}

const milliCpuOfNode = 4_000;
const priorityClasses = { group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' };

/** Creates untainted nodes in ten zones, and the pods of the load. */
export async function fillCluster(client: ApiClient, load: Load): Promise<void> {
  const { nodes, there, waiting, hopeless = 0, isFull = false } = load;
  await makeAll(nodes, async (index) => {
    const name = `node-${index}`;
    const amounts = { cpu: `${milliCpuOfNode}m`, memory: '32Gi', pods: '110' };
    const made = await client.create<Node>(resources.nodes, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels: { [hostname]: name, [zone]: `zone-${index % 10}` } },
      status: { allocatable: amounts, capacity: amounts },
    });
    // Remove the not-ready taint that new nodes get.
    await client.update<Node>(resources.nodes, { ...made, spec: { ...made.spec, taints: [] } });
  });
  const urgent = {
    apiVersion: 'scheduling.k8s.io/v1',
    kind: 'PriorityClass',
    metadata: { name: 'urgent' },
    value: 1_000,
  };
  await client.create(priorityClasses, urgent);
  const usualCpu = isFull ? `${Math.floor(milliCpuOfNode / Math.ceil(there / nodes))}m` : '100m';
  const create = (kind: string, index: number, place: Partial<PodSpec>, cpu = usualCpu) => {
    const number = index % workloads;
    const workload = `${kind}-${number}`;
    const { metadata, ...rest } = podOf(workload, index, cpu, { ...wishes(number, workload), ...place });
    const { uid: _, ownerReferences: __, ...own } = metadata!;
    return client.create<Pod>(resources.pods, { ...rest, metadata: own });
  };
  // The nodes have no agents, so a preempted pod with a grace period would never terminate.
  await makeAll(there, (index) =>
    create('old', index, { nodeName: `node-${index % nodes}`, terminationGracePeriodSeconds: 0 }),
  );
  await makeAll(hopeless, (index) => create('hopeless', index, {}, `${milliCpuOfNode + 1}m`));
  await makeAll(waiting, (index) => create('new', index, isFull ? { priorityClassName: 'urgent' } : {}));
}
