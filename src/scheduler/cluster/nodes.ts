/**
 * The nodes by name and by slot. Data derived from the set of nodes and their labels and taints is computed lazily, and
 * dropped when one of those changes.
 */
import type { NodeFacts } from '../types.ts';
import { NodeEntry } from './node-entry.ts';
import { NodeTable } from './node-table.ts';
import { type NodeRule, Topology } from './topology.ts';

/**
 * The maximum number of cached topologies: enough for the topology keys and rules of the workloads that are scheduled
 * at about the same time.
 */
const maxTopologies = 500;

export class Nodes {
  readonly table = new NodeTable();
  readonly #byName = new Map<string, NodeEntry>();
  readonly #topologies = new Map<string, Topology>();
  readonly #freeSlots: number[] = [];
  #slots = 0;
  #list: readonly NodeEntry[] | undefined;
  #listSlots: Int32Array | undefined;
  #hasTaints: boolean | undefined;
  #hasImages = false;
  #version = 1;

  /** The existing nodes, interleaved by zone. */
  get list(): readonly NodeEntry[] {
    this.#list ??= zoneByZone([...this.#byName.values()].filter((node) => node.exists));
    return this.#list;
  }

  /** The slots of the nodes in {@link list}. */
  get listSlots(): Int32Array {
    this.#listSlots ??= Int32Array.from(this.list, ({ slot }) => slot);
    return this.#listSlots;
  }

  get hasTaints(): boolean {
    this.#hasTaints ??= this.list.some(({ taints }) => taints.length > 0);
    return this.#hasTaints;
  }

  get hasImages(): boolean {
    return this.#hasImages;
  }

  get version(): number {
    return this.#version;
  }

  /** Returns the node's entry, or undefined if the node does not exist, even if pods refer to it. */
  get(name: string): NodeEntry | undefined {
    const entry = this.#byName.get(name);
    return entry?.exists ? entry : undefined;
  }

  /** Returns the node's entry, creating a placeholder if the node does not exist. */
  entry(name: string): NodeEntry {
    let entry = this.#byName.get(name);
    if (!entry) {
      entry = new NodeEntry(name, this.#freeSlots.pop() ?? this.#slots++, this.table);
      this.#byName.set(name, entry);
    }
    return entry;
  }

  /**
   * Adds or updates a node. Returns whether it is new, or its labels, taints, `unschedulable`, declared features or
   * allocatable resources changed.
   */
  set(facts: NodeFacts): boolean {
    const change = this.entry(facts.name).setFacts(facts);
    if (facts.images.size > 0) this.#hasImages = true;
    if (change === 'kind') this.#changed();
    return change !== 'none';
  }

  delete(name: string): void {
    const entry = this.get(name);
    if (!entry) return;
    entry.exists = false;
    this.#changed();
    this.dropIfEmpty(entry);
  }

  /** Frees the entry's slot for reuse once both the node and its pods are gone. */
  dropIfEmpty(entry: NodeEntry): void {
    if (entry.exists || entry.pods.size > 0) return;
    this.#byName.delete(entry.name);
    this.#freeSlots.push(entry.slot);
  }

  topology(key: string, rule: NodeRule | undefined): Topology {
    const id = rule ? `${key} ${rule.id}` : key;
    let topology = this.#topologies.get(id);
    if (!topology) {
      if (this.#topologies.size >= maxTopologies) this.#changed();
      topology = new Topology(key, this.list, this.#slots, this.#version, rule);
      this.#topologies.set(id, topology);
    }
    return topology;
  }

  #changed(): void {
    this.#version++;
    this.#list = undefined;
    this.#listSlots = undefined;
    this.#hasTaints = undefined;
    this.#topologies.clear();
  }
}

function zoneByZone(nodes: readonly NodeEntry[]): readonly NodeEntry[] {
  const zones = Map.groupBy(nodes, ({ labels }) => labels['topology.kubernetes.io/zone']);
  if (zones.size < 2) return nodes;
  const result: NodeEntry[] = [];
  for (let i = 0; result.length < nodes.length; i++) {
    for (const zone of zones.values()) if (i < zone.length) result.push(zone[i]!);
  }
  return result;
}
