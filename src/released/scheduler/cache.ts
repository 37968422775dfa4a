/** Nodes and their pods. An assumed pod counts as placed until `setPod` confirms it or `forget` removes it. */
import { add, type Resources, subtract } from '../../api/meta/pod-resources.ts';
import { assert } from '../../lib/assert.ts';
import type { NodeFacts } from '../../scheduler/types.ts';
import type { FlatNode, FlatPod } from './types.ts';

interface Entry extends FlatNode {
  labels: FlatNode['labels'];
  taints: FlatNode['taints'];
  unschedulable: boolean;
  allocatable: FlatNode['allocatable'];
  readonly requested: Map<string, number>;
  readonly scoredUse: { cpu: number; memory: number };
  readonly pods: Map<string, FlatPod>;
  readonly antiAffinePods: Map<string, FlatPod>;
  /** False while pods name this node but it does not exist. */
  known: boolean;
}

export class Cache {
  readonly #nodes = new Map<string, Entry>();
  readonly #placed = new Map<string, FlatPod>();
  readonly #assumed = new Set<string>();

  nodes(): FlatNode[] {
    return [...this.#nodes.values()].filter((node) => node.known);
  }

  setNode(facts: NodeFacts | Pick<FlatNode, 'name' | 'labels' | 'taints' | 'unschedulable' | 'allocatable'>): void {
    const allocatable = 'maxPods' in facts ? allocatableOf(facts) : facts.allocatable;
    Object.assign(this.#entry(facts.name), facts, { allocatable, known: true });
  }

  removeNode(name: string): void {
    const entry = this.#nodes.get(name);
    if (!entry) return;
    entry.known = false;
    this.#dropIfEmpty(entry);
  }

  setPod(pod: FlatPod): void {
    assert(pod.nodeName !== '', 'a placed pod names its node', { pod: pod.key });
    this.removePod(pod.key);
    this.#place(pod);
  }

  removePod(key: string): void {
    const pod = this.#placed.get(key);
    if (!pod) return;
    this.#placed.delete(key);
    this.#assumed.delete(key);
    const entry = this.#entry(pod.nodeName);
    entry.pods.delete(key);
    entry.antiAffinePods.delete(key);
    subtract(entry.requested, pod.requests);
    entry.scoredUse.cpu -= pod.scoredUse.cpu;
    entry.scoredUse.memory -= pod.scoredUse.memory;
    this.#dropIfEmpty(entry);
  }

  assume(pod: FlatPod, nodeName: string): void {
    assert(!this.#placed.has(pod.key), 'a pod is assumed once', { pod: pod.key });
    // A spread would lose the fields that are not enumerable.
    this.#place(Object.create(pod, { nodeName: { value: nodeName, enumerable: true } }));
    this.#assumed.add(pod.key);
  }

  forget(key: string): void {
    if (this.#assumed.has(key)) this.removePod(key);
  }

  isPlaced(key: string): boolean {
    return this.#placed.has(key);
  }

  #place(pod: FlatPod): void {
    const entry = this.#entry(pod.nodeName);
    this.#placed.set(pod.key, pod);
    entry.pods.set(pod.key, pod);
    if (pod.affinity?.podAntiAffinity) entry.antiAffinePods.set(pod.key, pod);
    add(entry.requested, pod.requests);
    entry.scoredUse.cpu += pod.scoredUse.cpu;
    entry.scoredUse.memory += pod.scoredUse.memory;
  }

  #entry(name: string): Entry {
    let entry = this.#nodes.get(name);
    if (!entry) {
      entry = {
        name,
        labels: {},
        taints: [],
        unschedulable: false,
        allocatable: new Map(),
        requested: new Map(),
        scoredUse: { cpu: 0, memory: 0 },
        pods: new Map(),
        antiAffinePods: new Map(),
        known: false,
      };
      this.#nodes.set(name, entry);
    }
    return entry;
  }

  #dropIfEmpty(entry: Entry): void {
    if (!entry.known && entry.pods.size === 0) this.#nodes.delete(entry.name);
  }
}

function allocatableOf({ allocatable: { cpu, memory, others }, maxPods }: NodeFacts): Resources {
  const resources = new Map([['cpu', cpu], ['memory', memory], ...others]);
  return Number.isFinite(maxPods) ? resources.set('pods', maxPods) : resources;
}
