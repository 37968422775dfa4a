/**
 * The node and pod summary on the dashboard's first page: unready and full nodes with their usage and requests, and
 * unhealthy pods. The master computes it from memory and asks the agents of the listed nodes for usage, so the page
 * needs no more requests for 100,000 pods than for a few. Scanning the pods uses at most {@link maxShare} of a core on
 * average, so in a very large cluster the result may be several seconds old.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { podRequests, toResources } from '../../api/meta/pod-resources.ts';
import { milliValue, parseQuantity, unitValue } from '../../api/meta/quantity.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { RequestContext } from '../types.ts';
import { groupUnhealthy, type UnhealthyPods } from './unhealthy-pods.ts';

const sumsMs = 2_000;
const maxShare = 1 / 200;
/** How long to wait for usage from agents. After that, the previous measurements are used. */
const usageMs = 300;
/** The maximum numbers of nodes and of groups of unhealthy pods in the summary. */
const maxNodes = 50;
const maxPods = 100;

/** A node's capacity and use of one resource, in cores, bytes or pods. */
export interface Room {
  readonly of: number;
  /** The amount that pods request. Absent if the user may not list the pods of all namespaces. */
  readonly requested?: number | undefined;
  /** Absent if there is no measurement. */
  readonly used?: number | undefined;
}

export interface NodeAtAGlance {
  readonly name: string;
  /** Why the node is not ready. Empty if it is ready. */
  readonly problem: string;
  readonly isCordoned: boolean;
  readonly cpu: Room;
  readonly memory: Room;
  readonly pods: Room;
}

export interface Glance {
  /**
   * At most `maxNodes` nodes: those that are not ready first, then the fullest. Absent if the user may not list nodes.
   */
  readonly nodes?: readonly NodeAtAGlance[];
  /** The total number of nodes, including those not shown. */
  readonly nodeCount?: number;
  /**
   * At most `maxPods` groups of unhealthy pods. Absent if the user may not list pods in the requested namespace, or
   * cluster-wide if none was requested.
   */
  readonly pods?: readonly UnhealthyPods[];
}

export interface GlanceOptions {
  readonly api: Pick<ResourceApi, 'authorize'>;
  /** A client with this master's identity. */
  readonly client: Pick<ApiClient, 'list'>;
  /** Returns all pods as a shared array, whose identity stays the same until a pod changes. */
  readonly pods: () => readonly Pod[];
  /** Returns the nodes' usage as `NodeMetrics` objects of `metrics.k8s.io`. */
  readonly usage: (nodes: readonly Node[]) => Promise<readonly object[]>;
}

interface Requested {
  cpu: number;
  memory: number;
  pods: number;
}

export interface Sums {
  readonly byNode: ReadonlyMap<string, Readonly<Requested>>;
  readonly unwell: readonly Pod[];
}

export interface NodeUsage {
  readonly metadata: { readonly name?: string };
  readonly usage: Readonly<Record<string, string>>;
}

export class Glances {
  readonly #options: GlanceOptions;
  #sums: Sums = { byNode: new Map(), unwell: [] };
  /**
   * The pod list from which {@link #sums} was computed. The reference is weak, so that deleted pods are not retained.
   */
  #summed: WeakRef<readonly Pod[]> | undefined;
  #unhealthy: readonly UnhealthyPods[] = [];
  #nextSumMs = Number.NEGATIVE_INFINITY;
  #usage: readonly NodeUsage[] = [];

  constructor(options: GlanceOptions) {
    this.#options = options;
  }

  /** An empty `namespace` means all namespaces. */
  async read(context: RequestContext, namespace: string): Promise<Glance> {
    const { api, client } = this.#options;
    const may = (resource: (typeof resources)['nodes'] | (typeof resources)['pods'], place?: string) =>
      api.authorize(context, { resource, namespace: place }, 'list').then(
        () => true,
        () => false,
      );
    const [nodes, pods, allPods] = await Promise.all([
      may(resources.nodes),
      may(resources.pods, namespace || undefined),
      may(resources.pods),
    ]);
    const sums = this.#currentSums();
    const found = pods ? this.#unhealthy.filter((group) => !namespace || group.namespace === namespace) : [];
    const unwell = pods && { pods: found.slice(0, maxPods) };
    if (!nodes) return { ...unwell };
    const { items } = await client.list<Node>(resources.nodes, { resourceVersion: '0' });
    const known = allPods ? sums : undefined;
    // Usage is requested only from the agents of the nodes that are shown.
    const shown = new Set(
      describeNodes(items, known, [])
        .slice(0, maxNodes)
        .map(({ name }) => name),
    );
    const nodesShown = items.filter(({ metadata }) => shown.has(metadata?.name ?? ''));
    await this.#refreshUsage(nodesShown);
    return { ...unwell, nodes: describeNodes(nodesShown, known, this.#usage), nodeCount: items.length };
  }

  #currentSums(): Sums {
    const beganMs = performance.now();
    if (beganMs < this.#nextSumMs) return this.#sums;
    const pods = this.#options.pods();
    if (pods === this.#summed?.deref()) return this.#sums;
    this.#summed = new WeakRef(pods);
    this.#sums = sumUp(pods);
    this.#unhealthy = groupUnhealthy(this.#sums.unwell);
    const endedMs = performance.now();
    this.#nextSumMs = endedMs + Math.max(sumsMs, (endedMs - beganMs) / maxShare);
    return this.#sums;
  }

  async #refreshUsage(nodes: readonly Node[]): Promise<void> {
    let timer: NodeJS.Timeout | undefined;
    const measured = this.#options.usage(nodes).then(
      (usage) => {
        this.#usage = usage as readonly NodeUsage[];
      },
      () => undefined,
    );
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, usageMs);
    });
    await Promise.race([measured, late]);
    clearTimeout(timer);
  }
}

/** Sums the requests of non-terminated pods per node, and collects the unhealthy pods. */
export function sumUp(pods: readonly Pod[]): Sums {
  const byNode = new Map<string, Requested>();
  const unwell: Pod[] = [];
  for (const pod of pods) {
    const { spec, status } = pod;
    if (!isWell(pod)) unwell.push(pod);
    if (!spec?.nodeName || status?.phase === 'Succeeded' || status?.phase === 'Failed') continue;
    let sum = byNode.get(spec.nodeName);
    if (!sum) {
      sum = { cpu: 0, memory: 0, pods: 0 };
      byNode.set(spec.nodeName, sum);
    }
    const { cpu, memory } = requestsOf(pod);
    sum.cpu += cpu;
    sum.memory += memory;
    sum.pods++;
  }
  return { byNode, unwell };
}

type Requests = Pick<Requested, 'cpu' | 'memory'>;

/** Caches the requests of pods that have init containers, overhead or pod-level resources. */
const known = new WeakMap<Pod, Requests>();

function requestsOf(pod: Pod): Requests {
  const { containers, initContainers, overhead, resources: ofPod } = pod.spec!;
  if (!initContainers && !overhead && !ofPod) {
    let cpu = 0;
    let memory = 0;
    for (const { resources: own } of containers) {
      cpu += cores(own?.requests?.cpu);
      memory += bytes(own?.requests?.memory);
    }
    return { cpu, memory };
  }
  let requests = known.get(pod);
  if (!requests) {
    const all = podRequests(pod.spec!);
    requests = { cpu: (all.get('cpu') ?? 0) / 1_000, memory: all.get('memory') ?? 0 };
    known.set(pod, requests);
  }
  return requests;
}

const cores = remembered((text) => milliValue(parseQuantity(text)) / 1_000);
const bytes = remembered((text) => unitValue(parseQuantity(text)));
const maxRemembered = 1_000;

/** Memoizes parsing, because many pods share a few distinct amounts. */
function remembered(read: (text: string) => number): (amount: string | number | undefined) => number {
  const values = new Map<string | number, number>();
  return (amount) => {
    if (amount === undefined) return 0;
    let value = values.get(amount);
    if (value === undefined) {
      if (values.size >= maxRemembered) values.clear();
      value = read(String(amount));
      values.set(amount, value);
    }
    return value;
  };
}

/** Whether the pod has succeeded, or is Running and has no container that is waiting, for example to be restarted. */
function isWell({ status }: Pod): boolean {
  if (status?.phase === 'Succeeded') return true;
  return status?.phase === 'Running' && !status.containerStatuses?.some(({ state }) => state?.waiting);
}

/** Summarizes the nodes, the unready and fullest ones first. `sums` is undefined if the user may not list all pods. */
export function describeNodes(
  nodes: readonly Node[],
  sums: Pick<Sums, 'byNode'> | undefined,
  usages: readonly NodeUsage[],
): NodeAtAGlance[] {
  const usageOf = new Map(usages.map(({ metadata, usage }) => [metadata.name, toResources(usage)]));
  const described = nodes.map(({ metadata, spec, status }): NodeAtAGlance => {
    const name = metadata?.name ?? '';
    const of = toResources(status?.allocatable);
    const requested = sums && (sums.byNode.get(name) ?? { cpu: 0, memory: 0, pods: 0 });
    const used = usageOf.get(name);
    const ready = status?.conditions?.find(({ type }) => type === 'Ready');
    const usedCpu = used?.get('cpu');
    return {
      name,
      problem: ready?.status === 'True' ? '' : ready?.message || 'The node has not reported that it is ready.',
      isCordoned: spec?.unschedulable === true,
      cpu: {
        of: (of.get('cpu') ?? 0) / 1_000,
        requested: requested?.cpu,
        used: usedCpu === undefined ? undefined : usedCpu / 1_000,
      },
      memory: { of: of.get('memory') ?? 0, requested: requested?.memory, used: used?.get('memory') },
      pods: { of: of.get('pods') ?? 0, requested: requested?.pods },
    };
  });
  return described.sort((a, b) => fullness(b) - fullness(a) || (a.name < b.name ? -1 : 1));
}

const shareOf = ({ of, requested = 0, used = 0 }: Room) => (of > 0 ? Math.max(requested, used) / of : 0);
/** A node that is not ready sorts before even the fullest ready node. */
const fullness = ({ problem, cpu, memory, pods }: NodeAtAGlance) =>
  problem ? Number.POSITIVE_INFINITY : Math.max(shareOf(cpu), shareOf(memory), shareOf(pods));
