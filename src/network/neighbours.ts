/**
 * Assigns which nodes monitor each other. Nodes form a ring ordered by a hash of their names, and each watches the next
 * few. The number of probes per node therefore does not grow with the cluster, and any node can compute another's
 * watchers locally. Pure.
 */
import type { Node } from '../api/generated/types/core-v1.ts';

/** The number of nodes that each node watches, and is watched by, if the cluster has enough nodes. */
export const watchedByEach = 3;

export interface Neighbour {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/** Returns the endpoint for probing a node, or undefined until the node has reported its address and port. */
export function neighbourOf({ metadata, status }: Node): Neighbour | undefined {
  const host = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port;
  return host === undefined || port === undefined ? undefined : { name: metadata?.name ?? '', host, port };
}

export class Ring {
  readonly #names: readonly string[];
  readonly #positions: ReadonlyMap<string, number>;

  constructor(names: Iterable<string>) {
    const placed = [...new Set(names)].map((name) => ({ name, place: hash(name) }));
    placed.sort((a, b) => a.place - b.place || (a.name < b.name ? -1 : 1));
    this.#names = placed.map(({ name }) => name);
    this.#positions = new Map(this.#names.map((name, position) => [name, position]));
  }

  /** Returns the nodes that `name` watches. */
  watched(name: string): string[] {
    return this.#around(name, 1);
  }

  /** Returns the nodes that watch `name`. */
  watchersOf(name: string): string[] {
    return this.#around(name, -1);
  }

  #around(name: string, step: 1 | -1): string[] {
    const position = this.#positions.get(name);
    const { length } = this.#names;
    if (position === undefined) return [];
    const count = Math.min(watchedByEach, length - 1);
    return Array.from({ length: count }, (_, i) => this.#names[(position + step * (i + 1) + length) % length]!);
  }
}

/** FNV-1a with a final mix, so that names that differ by one digit are scattered over the ring. */
function hash(name: string): number {
  let value = 0x811c9dc5;
  for (let i = 0; i < name.length; i++) value = Math.imul(value ^ name.charCodeAt(i), 0x01000193);
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  return (value ^ (value >>> 13)) >>> 0;
}
