/**
 * Nodes in domains: those with the same value of a label are one. Counts of pods by domain, kept up to date pod by pod.
 */
import type { NodeInfo } from '../types.ts';

const noDomain = -1;

/** Which nodes count, with an `id` that stands for the rule. */
export interface NodeRule {
  readonly id: string;
  includes(node: NodeInfo): boolean;
}

/** A division of nodes into domains, as they are now: another one is made when a node's facts change. */
export class Topology {
  /** By slot. */
  readonly #domainOf: Int32Array;
  /** How many domains there are. */
  readonly size: number;
  /** Of the facts of nodes that it was made from. */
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

  /** -1: in none. */
  domainOf(slot: number): number {
    return this.#domainOf[slot] ?? noDomain;
  }
}

/** How many pods each domain has. */
export class DomainCounts {
  readonly topology: Topology;
  readonly #counts: Int32Array;
  /** How many domains have this many pods. */
  readonly #domainsWith: number[];
  #least = 0;
  #most = 0;
  #total = 0;

  constructor(topology: Topology) {
    this.topology = topology;
    this.#counts = new Int32Array(topology.size);
    this.#domainsWith = [topology.size];
  }

  /** Pods in the node's domain; 0 if it is in none. */
  at(node: NodeInfo): number {
    const domain = this.topology.domainOf(node.slot);
    return domain === noDomain ? 0 : this.#counts[domain]!;
  }

  has(node: NodeInfo): boolean {
    return this.topology.domainOf(node.slot) !== noDomain;
  }

  /** In all domains. */
  get total(): number {
    return this.#total;
  }

  /** Of the emptiest domain. */
  get least(): number {
    return this.#least;
  }

  /** How many more the fullest domain would be ahead of the emptiest, if the node's had `change` more pods. */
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

/** Pods of one kind, by node, and by domain for whoever asks. */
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

  /** Stays true while pods come and go; ask again for each pod that is decided. */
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
