/**
 * The cluster as the scheduler sees it: nodes with the pods on them, kept up to date from informers, plus *assumed*
 * pods: those whose binding is on its way. An assumed pod counts as placed until the informer confirms it or the
 * binding fails, so that one decision never ignores the one before.
 *
 * Plugins read it as it is at the moment; nothing is copied for a decision, since nothing else runs during one.
 */
import { assert } from '../../lib/assert.ts';
import type { Labels, NodeFacts, NodeInfo, PodInfo, PodShape } from '../types.ts';
import { ExpectedPods } from './expected-pods.ts';
import { MatchedPods } from './matched-pods.ts';
import type { PodMatcher } from './matcher.ts';
import type { NodeEntry } from './node-entry.ts';
import type { NodeColumns } from './node-table.ts';
import { Nodes } from './nodes.ts';
import { PlacedPods } from './placed-pods.ts';
import { type PlacedTerm, PlacedTerms } from './placed-terms.ts';
import { Services } from './services.ts';
import type { NodeRule, PodCount, Topology } from './topology.ts';

/** What plugins may ask. */
export type ClusterView = Omit<
  Cluster,
  | 'setNode'
  | 'removeNode'
  | 'setPod'
  | 'removePod'
  | 'assume'
  | 'forget'
  | 'expect'
  | 'expecting'
  | 'setNamespace'
  | 'removeNamespace'
  | 'setService'
  | 'removeService'
>;

export class Cluster {
  readonly #nodes = new Nodes();
  #changes = 0;
  /** Calls of `whatIf` that are under way, one within the other. */
  #whatIfs = 0;
  readonly #placed = new Map<string, PodInfo>();
  readonly #byShape = new PlacedPods();
  readonly #assumed = new Set<string>();
  /** How many placed pods have which. */
  readonly #priorities = new Map<number, number>();
  readonly #matched = new MatchedPods();
  readonly #expected = new ExpectedPods((shape, slot, change) =>
    this.#matched.expect(shape, slot, change, this.namespaceLabels),
  );
  /** Expected pods of this shape are counted at the moment. */
  #expecting: PodShape | undefined;
  readonly #repelling = new PlacedTerms();
  readonly #needing = new PlacedTerms();
  readonly #attracting = new PlacedTerms();
  readonly #namespaces = new Map<string, Labels>();
  readonly #services = new Services();

  /** Those that exist. Neighbours are in different zones, so that any stretch of them has a bit of everything. */
  get nodes(): readonly NodeInfo[] {
    return this.#nodes.list;
  }

  node(name: string): NodeInfo | undefined {
    return this.#nodes.get(name);
  }

  /** Numbers of all nodes by slot. */
  get columns(): NodeColumns {
    return this.#nodes.table.columns;
  }

  /** Those of {@link nodes}: a sum over a column need not touch the nodes. */
  get slots(): Int32Array {
    return this.#nodes.listSlots;
  }

  /** Some node has a taint. */
  get hasTaints(): boolean {
    return this.#nodes.hasTaints;
  }

  /** Some node has said which images it has. */
  get hasImages(): boolean {
    return this.#nodes.hasImages;
  }

  /** Another one whenever labels, taints or the number of nodes have changed. */
  get version(): number {
    return this.#nodes.version;
  }

  /** How often pods have come or gone. */
  get changes(): number {
    return this.#changes;
  }

  /** How many placed pods match. */
  count(matcher: PodMatcher): PodCount {
    const expected = this.#expecting && this.#expected.of(this.#expecting);
    return this.#matched.of(matcher, this.#byShape, this.namespaceLabels, expected);
  }

  /** The domains of a label, among the nodes that the rule includes. */
  topology(key: string, rule?: NodeRule): Topology {
    return this.#nodes.topology(key, rule);
  }

  /** Required anti-affinity of placed pods against this one. */
  repelling(pod: PodShape): PlacedTerm[] {
    return this.#repelling.about(pod, this.namespaceLabels);
  }

  /** Required affinity of placed pods to this one. */
  needing(pod: PodShape): PlacedTerm[] {
    return this.#needing.about(pod, this.namespaceLabels);
  }

  /** Wishes of placed pods to be near this one, or (negative weights) not to be. */
  attracting(pod: PodShape): PlacedTerm[] {
    return this.#attracting.about(pod, this.namespaceLabels);
  }

  readonly namespaceLabels = (namespace: string): Labels | undefined => this.#namespaces.get(namespace);

  /** Pods that the Services of this one select; undefined: it has none. */
  alikeByServices(pod: PodShape): PodMatcher | undefined {
    return this.#services.alike(pod);
  }

  isPlaced(key: string): boolean {
    return this.#placed.has(key);
  }

  /** Some placed pod has a lower priority. */
  hasPodsBelow(priority: number): boolean {
    return this.#priorities.keys().some((other) => other < priority);
  }

  placed(key: string): PodInfo | undefined {
    return this.#placed.get(key);
  }

  /**
   * Calls `ask` with ways to take pods off the node and to put others there, and undoes that afterwards. What was
   * worked out from the cluster before has to be worked out again after each change. Nodes, counts and terms show the
   * changes; `placed`, `isPlaced` and `hasPodsBelow` do not.
   */
  whatIf<T>(node: NodeInfo, ask: (change: Change) => T): T {
    const entry = this.#nodes.entry(node.name);
    const removed: PodInfo[] = [];
    const added: PodInfo[] = [];
    /** Added pods with the slots where they were expected: nobody counts twice. */
    const arrived: [PodInfo, number | undefined][] = [];
    const change: Change = {
      remove: (pod) => {
        this.#suppose(pod, entry, -1);
        if (!takeOut(added, pod)) removed.push(pod);
      },
      add: (pod) => {
        const isBack = takeOut(removed, pod);
        if (!isBack && (this.#placed.has(pod.key) || entry.pods.has(pod.key))) return;
        const there = isBack ? pod : { ...pod, nodeName: node.name };
        if (!isBack) added.push(there);
        if (pod.shape === this.#expecting && !isBack) arrived.push([pod, this.#expected.set(pod, undefined)]);
        this.#suppose(there, entry, 1);
      },
    };
    this.#whatIfs++;
    try {
      return ask(change);
    } finally {
      for (const pod of added) this.#suppose(pod, entry, -1);
      for (const pod of removed) this.#suppose(pod, entry, 1);
      for (const [pod, slot] of arrived) this.#expected.set(pod, slot);
      if (--this.#whatIfs === 0) this.#matched.endSupposing(this.namespaceLabels);
    }
  }

  /** The pod is nominated for that node; empty: for none. */
  expect(pod: PodInfo, nodeName: string): void {
    this.#expected.set(pod, this.node(nodeName)?.slot);
  }

  /** During `ask`, {@link count} includes the other pods like this one that are nominated for a node. */
  expecting<T>(pod: PodInfo, ask: () => T): T {
    const own = this.#expected.set(pod, undefined);
    this.#expecting = pod.shape;
    try {
      return ask();
    } finally {
      this.#expecting = undefined;
      this.#expected.set(pod, own);
    }
  }

  /** Returns whether anything that decisions rest on has changed. */
  setNode(facts: NodeFacts): boolean {
    return this.#nodes.set(facts);
  }

  removeNode(name: string): void {
    this.#nodes.delete(name);
  }

  /** Takes in what the informer says of a bound pod; confirms an assumption. */
  setPod(pod: PodInfo): void {
    assert(pod.nodeName !== '', 'a placed pod names its node', { pod: pod.key });
    const known = this.#placed.get(pod.key);
    this.#assumed.delete(pod.key);
    if (known?.nodeName === pod.nodeName && known.shape === pod.shape) this.#replace(known, pod);
    else {
      this.removePod(pod.key);
      this.#place(pod);
    }
  }

  removePod(key: string): void {
    const pod = this.#placed.get(key);
    if (!pod) return;
    this.#assumed.delete(key);
    this.#unplace(pod);
    this.#nodes.dropIfEmpty(this.#nodes.entry(pod.nodeName));
  }

  assume(pod: PodInfo, nodeName: string): void {
    assert(!this.#placed.has(pod.key), 'a pod is assumed once', { pod: pod.key });
    this.#place({ ...pod, nodeName });
    this.#assumed.add(pod.key);
  }

  /** The binding failed: forgets the assumption unless the informer has confirmed it meanwhile. */
  forget(key: string): void {
    if (this.#assumed.has(key)) this.removePod(key);
  }

  /** Returns whether its labels have changed. */
  setNamespace(name: string, labels: Labels): boolean {
    const before = this.#namespaces.get(name);
    if (before && JSON.stringify(before) === JSON.stringify(labels)) return false;
    this.#namespaces.set(name, labels);
    this.#matched.forgetNamespaces();
    return true;
  }

  removeNamespace(name: string): void {
    this.#namespaces.delete(name);
  }

  setService(namespace: string, name: string, selector: Labels | undefined): void {
    this.#services.set(namespace, name, selector);
  }

  removeService(namespace: string, name: string): void {
    this.#services.set(namespace, name);
  }

  /** Nothing that is counted has changed. */
  #replace(known: PodInfo, pod: PodInfo): void {
    const entry = this.#nodes.entry(pod.nodeName);
    this.#placed.set(pod.key, pod);
    entry.replace(known, pod);
  }

  #place(pod: PodInfo): void {
    const entry = this.#nodes.entry(pod.nodeName);
    this.#placed.set(pod.key, pod);
    entry.add(pod);
    this.#byShape.add(pod, entry.slot);
    this.#count(pod.shape, entry.slot, 1);
  }

  #unplace(pod: PodInfo): void {
    const entry = this.#nodes.entry(pod.nodeName);
    this.#placed.delete(pod.key);
    entry.remove(pod);
    this.#byShape.delete(pod);
    this.#count(pod.shape, entry.slot, -1);
  }

  /** Only what filters read of a node and of counts: it is done thousands of times for one decision. */
  #suppose(pod: PodInfo, entry: NodeEntry, change: 1 | -1): void {
    if (change > 0) entry.add(pod);
    else entry.remove(pod);
    this.#matched.suppose(pod.shape, entry.slot, change);
    this.#countTerms(pod.shape, entry.slot, change);
  }

  #count(shape: PodShape, slot: number, change: number): void {
    this.#changes++;
    const alike = (this.#priorities.get(shape.priority) ?? 0) + change;
    if (alike === 0) this.#priorities.delete(shape.priority);
    else this.#priorities.set(shape.priority, alike);
    this.#matched.add(shape, slot, change, this.namespaceLabels);
    this.#countTerms(shape, slot, change);
  }

  #countTerms(shape: PodShape, slot: number, change: number): void {
    this.#repelling.add(shape.antiAffinity, slot, change);
    this.#needing.add(shape.affinity, slot, change);
    this.#attracting.add(shape.preferredAffinity, slot, change);
  }
}

/** Whether it was there. The order of the others changes. */
function takeOut(pods: PodInfo[], pod: PodInfo): boolean {
  const index = pods.lastIndexOf(pod);
  if (index < 0) return false;
  pods[index] = pods.at(-1)!;
  pods.pop();
  return true;
}

/** What a `whatIf` supposes. */
interface Change {
  /** One that is there. */
  remove(pod: PodInfo): void;
  /** One that was removed, or one that waits. */
  add(pod: PodInfo): void;
}
