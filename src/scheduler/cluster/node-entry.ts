/** A node and the sums over its pods. */
import type { Amounts, Labels, NodeFacts, NodeInfo, PodInfo } from '../types.ts';
import { addAmounts, noAmounts, type Sum } from './amounts.ts';
import type { NodeColumns, NodeTable } from './node-table.ts';

export class NodeEntry implements NodeInfo {
  readonly name: string;
  readonly slot: number;
  labels: Labels = {};
  taints: NodeInfo['taints'] = [];
  unschedulable = false;
  declaredFeatures: readonly string[] = [];
  allocatable: Amounts = noAmounts;
  maxPods = 0;
  images: NodeInfo['images'] = new Map();
  readonly requested: Sum = { cpu: 0, memory: 0, others: new Map() };
  readonly scoredUse = { cpu: 0, memory: 0 };
  readonly pods = new Map<string, PodInfo>();
  readonly podsWithPorts = new Set<PodInfo>();
  /** False if the node is unknown or deleted, but pods still refer to it. */
  exists = false;
  changes = 0;
  /** The lowest priority among the node's pods. Undefined when it must be recomputed. */
  #leastPriority: number | undefined;
  #kind = '';
  #size = '';

  readonly #table: NodeTable;

  constructor(name: string, slot: number, table: NodeTable) {
    this.name = name;
    this.slot = slot;
    this.#table = table;
    table.clear(slot);
  }

  /**
   * Updates the node. Returns `kind` if it is new or its labels, taints, `unschedulable` or declared features changed,
   * otherwise `size` if its allocatable resources changed, and otherwise `none`.
   */
  setFacts(facts: NodeFacts): 'none' | 'size' | 'kind' {
    const { labels, taints, unschedulable, declaredFeatures, allocatable, maxPods, images } = facts;
    const kind = JSON.stringify([labels, taints, unschedulable, declaredFeatures]);
    const size = JSON.stringify([allocatable.cpu, allocatable.memory, [...allocatable.others], maxPods]);
    const change = !this.exists || kind !== this.#kind ? 'kind' : size !== this.#size ? 'size' : 'none';
    Object.assign(this, {
      labels,
      taints,
      unschedulable,
      declaredFeatures,
      allocatable,
      maxPods,
      images,
      exists: true,
    });
    this.#kind = kind;
    this.#size = size;
    this.#note();
    return change;
  }

  get columns(): NodeColumns {
    return this.#table.columns;
  }

  get leastPriority(): number {
    if (this.#leastPriority === undefined) {
      this.#leastPriority = Infinity;
      for (const { priority } of this.pods.values()) this.#leastPriority = Math.min(this.#leastPriority, priority);
    }
    return this.#leastPriority;
  }

  /** Replaces a pod with a newer version of the same shape, which leaves the sums unchanged. */
  replace(known: PodInfo, pod: PodInfo): void {
    this.pods.set(pod.key, pod);
    if (this.podsWithPorts.delete(known)) this.podsWithPorts.add(pod);
  }

  add(pod: PodInfo): void {
    this.pods.set(pod.key, pod);
    if (this.#leastPriority !== undefined) this.#leastPriority = Math.min(this.#leastPriority, pod.priority);
    if (pod.shape.hostPorts.length > 0) this.podsWithPorts.add(pod);
    this.#sum(pod, 1);
  }

  remove(pod: PodInfo): void {
    this.pods.delete(pod.key);
    this.podsWithPorts.delete(pod);
    if (pod.priority === this.#leastPriority) this.#leastPriority = undefined;
    this.#sum(pod, -1);
  }

  #sum({ shape: { requests, scoredUse } }: PodInfo, sign: 1 | -1): void {
    addAmounts(this.requested, requests, sign);
    this.scoredUse.cpu += sign * scoredUse.cpu;
    this.scoredUse.memory += sign * scoredUse.memory;
    this.#note();
  }

  #note(): void {
    this.changes++;
    const { columns } = this.#table;
    const { slot, allocatable, requested, scoredUse } = this;
    columns.podRoom[slot] = this.maxPods - this.pods.size;
    columns.cpuCapacity[slot] = allocatable.cpu;
    columns.cpuRequested[slot] = requested.cpu;
    columns.cpuScored[slot] = scoredUse.cpu;
    columns.memoryCapacity[slot] = allocatable.memory;
    columns.memoryRequested[slot] = requested.memory;
    columns.memoryScored[slot] = scoredUse.memory;
  }
}
