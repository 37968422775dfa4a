/**
 * An in-memory cluster for node group tests: machines join instantly, Deployments keep their replica counts, disruption
 * budgets are exact, and the real scheduler core places pods. It applies and counts the autoscaler's decisions.
 */
import type { Node, Pod, PodSpec } from '../../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../../api/generated/types/policy-v1.ts';
import { selectorMatches } from '../../../api/meta/label-selector.ts';
import { ApiError } from '../../../api/status.ts';
import type { ObjectKey } from '../../../client/types.ts';
import { Slices } from '../../../lib/async/time-slices.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { defaultProfiles } from '../../../scheduler/configuration/read.ts';
import { SchedulingCore } from '../../../scheduler/core.ts';
import { PodReader, podKey, toNodeFacts } from '../../../scheduler/pod-info.ts';
import type { NodeGroup } from '../../provider.ts';
import { type GrowthPlan, planGrowth } from '../plan.ts';
import { Shrinking, type View } from '../shrinking.ts';

export interface Workload {
  readonly name: string;
  replicas: number;
  readonly spec: PodSpec;
  /** If undefined, the workload has no disruption budget. */
  readonly maxUnavailable?: number | undefined;
}

const readyConditions = [
  { type: 'PodScheduled', status: 'True' },
  { type: 'Ready', status: 'True' },
];
const unschedulable = [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }];

export class World {
  readonly clock = new ManualClock(Date.parse('2026-01-01T00:00:00Z'));
  readonly workloads: Workload[] = [];
  groups: NodeGroup[];
  nodes: Node[] = [];
  pods: Pod[] = [];
  /** The group sizes requested by each scale-up. */
  readonly grown: ReadonlyMap<string, number>[] = [];
  /** The number of eviction requests. */
  evicted = 0;
  /** The number of eviction requests that a disruption budget refused. */
  refused = 0;
  /** The recorded events, as `reason object: message`. */
  readonly events: string[] = [];
  readonly #shrinking: Shrinking;
  #made = 0;

  constructor(groups: readonly NodeGroup[]) {
    this.groups = [...groups];
    const client = {
      evict: async (pod: ObjectKey) => this.#evict(pod.name),
      patch: async (_: unknown, { name }: ObjectKey, _type: string, { spec }: { spec: Node['spec'] }) => {
        // Ignore patches that only save the scale-down timers in annotations, because the leader never changes here.
        if (!spec) return;
        this.nodes = this.nodes.map((node) =>
          node.metadata!.name === name ? { ...node, spec: { ...node.spec, taints: spec.taints ?? [] } } : node,
        );
      },
    };
    const recorder = {
      record: ({ metadata }: Pod, _type: string, reason: string, message: string) =>
        this.events.push(`${reason} ${metadata!.name}: ${message}`),
    };
    const context = { client, clock: this.clock, logger: silentLogger };
    const cloud = { remove: async (group: string, id: string) => this.#remove(group, id) };
    // The fakes implement only the members that `Shrinking` uses.
    const given = [context, cloud, recorder] as unknown as ConstructorParameters<typeof Shrinking>;
    this.#shrinking = new Shrinking(given[0], given[1], given[2], 10 * 60_000);
    for (const { id, minSize } of groups) this.#grow(id, minSize);
  }

  get budgets(): PodDisruptionBudget[] {
    return this.workloads.flatMap(({ name, replicas, maxUnavailable }) => {
      if (maxUnavailable === undefined) return [];
      const selector = { matchLabels: { app: name } };
      const healthy = this.podsOf(name).filter(isReady).length;
      const needed = replicas - maxUnavailable;
      const counts = { currentHealthy: healthy, desiredHealthy: needed, expectedPods: replicas };
      const status = { ...counts, disruptionsAllowed: Math.max(0, healthy - needed) };
      return [{ metadata: { namespace: 'default', name }, spec: { selector }, status }];
    });
  }

  get view(): View {
    const { nodes, pods, budgets } = this;
    const namespaces = [{ metadata: { name: 'default' } }];
    return { nodes, pods, budgets, namespaces, masters: new Set(), nowMs: this.clock.nowMs() };
  }

  get waiting(): Pod[] {
    return this.pods.filter(({ spec }) => !spec!.nodeName);
  }

  podsOf(workload: string): Pod[] {
    return this.pods.filter(({ metadata }) => metadata!.labels!.app === workload);
  }

  /** Brings each workload to its replica count, and schedules the pods that fit. */
  settle(): void {
    for (const { name, replicas, spec } of this.workloads) {
      const present = this.podsOf(name);
      const surplus = new Set(present.slice(replicas));
      this.pods = this.pods.filter((pod) => !surplus.has(pod));
      for (let i = present.length; i < replicas; i++) this.pods.push(this.#podOf(name, spec));
    }
    const clock = new ManualClock();
    const core = new SchedulingCore({ profiles: defaultProfiles({}), clock, wake: () => undefined });
    const reader = new PodReader();
    for (const node of this.nodes) core.setNode(toNodeFacts(node));
    for (const pod of this.pods) if (pod.spec!.nodeName) core.setBound(reader.read(pod));
    for (const pod of this.waiting) core.setWaiting(reader.read(pod));
    const placed = new Map<string, string>();
    // Repeat, because the scheduler tries one of several identical pods first and queues the rest after it is placed.
    for (let before = -1; before < placed.size; ) {
      before = placed.size;
      clock.advance(10_000);
      for (let outcome = core.next(); outcome; outcome = core.next())
        if (outcome.nodeName) placed.set(outcome.pod.key, outcome.nodeName);
    }
    this.pods = this.pods.map((pod) => {
      const nodeName = pod.spec!.nodeName ?? placed.get(podKey(pod));
      if (!nodeName) return { ...pod, status: { conditions: unschedulable } };
      return { ...pod, spec: { ...pod.spec!, nodeName }, status: { phase: 'Running', conditions: readyConditions } };
    });
  }

  /** Runs the autoscaler once: scales up, scales down, then advances the clock and schedules the pods. */
  async pass(): Promise<GrowthPlan> {
    const slices = new Slices();
    const plan = await planGrowth(this.groups, this.view, slices);
    if (plan.sizes.size > 0) this.grown.push(plan.sizes);
    for (const [group, size] of plan.sizes) this.#grow(group, size);
    const waitMs = await this.#shrinking.pass(this.groups, plan.needed, this.view, slices);
    this.clock.advance(Math.min(waitMs, 30_000));
    this.settle();
    return plan;
  }

  #grow(id: string, size: number): void {
    const group = this.groups.find((one) => one.id === id)!;
    const providerIds = [...group.providerIds];
    while (providerIds.length < size) {
      const name = `${id}-${this.#made++}`;
      const providerID = `world://${name}`;
      providerIds.push(providerID);
      this.nodes.push({
        metadata: { name, uid: name, labels: { ...group.labels, 'kubernetes.io/hostname': name } },
        spec: { providerID, taints: group.taints.map((taint) => ({ ...taint })) },
        status: { allocatable: group.allocatable, conditions: [{ type: 'Ready', status: 'True' }] },
      });
    }
    this.groups = this.groups.map((one) => (one === group ? { ...group, size, providerIds } : one));
  }

  #remove(id: string, providerId: string): void {
    const node = this.nodes.find(({ spec }) => spec!.providerID === providerId)!;
    const left = this.pods.filter(({ spec }) => spec!.nodeName === node.metadata!.name);
    if (left.length > 0) throw new Error(`${providerId} goes with ${left.length} pods`);
    this.nodes = this.nodes.filter((one) => one !== node);
    this.groups = this.groups.map((group) =>
      group.id === id
        ? { ...group, size: group.size - 1, providerIds: group.providerIds.filter((one) => one !== providerId) }
        : group,
    );
  }

  #evict(name: string): void {
    const pod = this.pods.find(({ metadata }) => metadata!.name === name)!;
    this.evicted++;
    const budget = this.budgets.find(({ spec }) => selectorMatches(spec?.selector, pod.metadata!.labels));
    if (budget?.status?.disruptionsAllowed === 0) {
      this.refused++;
      throw new ApiError('TooManyRequests', 'budget');
    }
    this.pods = this.pods.filter((one) => one !== pod);
  }

  #podOf(workload: string, spec: PodSpec): Pod {
    const name = `${workload}-${this.#made++}`;
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: workload, uid: workload, controller: true };
    const labels = { app: workload };
    return { metadata: { namespace: 'default', name, uid: name, labels, ownerReferences: [owner] }, spec };
  }
}

function isReady({ status }: Pod): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ?? false;
}
