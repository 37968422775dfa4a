/** Topology domains (nodes with the same value of a label), and incrementally updated pod counts per domain. */
import type { NodeInfo } from '../types.ts';

const noDomain = -1;

/** Selects the nodes to include. Equivalent rules have the same `id`. */
export interface NodeRule {
  readonly id: string;
  includes(node: NodeInfo): boolean;
}

/**
 * An immutable partition of the nodes into domains. A node that lacks the label, or that the rule excludes, is in no
 * domain. A new partition is built when the version of the nodes changes.
 */
export class Topology {
  /** The domain of each node, by slot. */
  readonly #domainOf: Int32Array;
  /** The number of domains. */
  readonly size: number;
  /** The version of the nodes from which this topology was built. */
  readonly version: number;

  constructor(key: string, nodes: readonly NodeInfo[], slots: number, version: number, rule?: NodeRule) {
    this.version = version;
    this.#domainOf = new Int32Array(slots).fill(noDomain);
    const domains = new Map<string, number>();
    for (const node of nodes) {
      const value = node.labels[key];
      if (value === undefined || (rule && !rule.includes(node))) continue;
      let domain = domains.get(value);
      if (domain === undefined) {
        domain = domains.size;
        domains.set(value, domain);
      }
      this.#domainOf[node.slot] = domain;
    }
    this.size = domains.size;
  }

  /** Returns the index of the domain of the node at `slot`, or -1 if it is in none. */
  domainOf(slot: number): number {
    return this.#domainOf[slot] ?? noDomain;
  }
}

/** The number of pods in each domain. */
export class DomainCounts {
  readonly topology: Topology;
  readonly #counts: Int32Array;
  /** For each pod count, the number of domains that have it. */
  readonly #domainsWith: number[];
  #least = 0;
  #most = 0;
  #total = 0;

  constructor(topology: Topology) {
    this.topology = topology;
    this.#counts = new Int32Array(topology.size);
    this.#domainsWith = [topology.size];
  }

  /** Returns the number of pods in the node's domain, or 0 if the node is in none. */
  at(node: NodeInfo): number {
    const domain = this.topology.domainOf(node.slot);
    return domain === noDomain ? 0 : this.#counts[domain]!;
  }

  has(node: NodeInfo): boolean {
    return this.topology.domainOf(node.slot) !== noDomain;
  }

  /** The number of pods in all domains. */
  get total(): number {
    return this.#total;
  }

  /** The number of pods in the emptiest domain. */
  get least(): number {
    return this.#least;
  }

  /**
   * Returns how much the skew (fullest minus emptiest domain) would grow if the node's domain had `change` more pods.
   */
  growthOfSkew({ slot }: NodeInfo, change: number): number {
    const skew = this.#most - this.#least;
    this.add(slot, change);
    const growth = this.#most - this.#least - skew;
    this.add(slot, -change);
    return growth;
  }

  add(slot: number, change: number): void {
    const domain = this.topology.domainOf(slot);
    if (domain === noDomain) return;
    const before = this.#counts[domain]!;
    const after = before + change;
    this.#counts[domain] = after;
    this.#total += change;
    this.#domainsWith[before]!--;
    while (this.#domainsWith.length <= after) this.#domainsWith.push(0);
    this.#domainsWith[after]!++;
    if (after < this.#least) this.#least = after;
    while (this.#domainsWith[this.#least] === 0) this.#least++;
    if (after > this.#most) this.#most = after;
    while (this.#domainsWith[this.#most] === 0) this.#most--;
  }
}

/** Counts a set of pods by node and, on request, by domain. */
export class PodCount {
  readonly #bySlot = new Map<number, number>();
  readonly #byTopology = new Map<Topology, DomainCounts>();
  #version = 0;
  #total = 0;

  get total(): number {
    return this.#total;
  }

  on(node: NodeInfo): number {
    return this.#bySlot.get(node.slot) ?? 0;
  }

  /**
   * Returns the counts per domain. They track pod changes but not node changes, so request them again for each
   * decision.
   */
  within(topology: Topology): DomainCounts {
    if (topology.version !== this.#version) {
      this.#byTopology.clear();
      this.#version = topology.version;
    }
    let counts = this.#byTopology.get(topology);
    if (!counts) {
      counts = new DomainCounts(topology);
      for (const [slot, count] of this.#bySlot) counts.add(slot, count);
      this.#byTopology.set(topology, counts);
    }
    return counts;
  }

  add(slot: number, change: number): void {
    const count = (this.#bySlot.get(slot) ?? 0) + change;
    if (count === 0) this.#bySlot.delete(slot);
    else this.#bySlot.set(slot, count);
    this.#total += change;
    for (const counts of this.#byTopology.values()) counts.add(slot, change);
  }
}
