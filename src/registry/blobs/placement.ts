/** Chooses the nodes on which to store a blob. Pure. */
import type { NodeAddress } from './node-store.ts';

export interface Candidate {
  readonly node: NodeAddress;
  readonly freeBytes: number;
}

/** Returns up to `count` nodes with enough space, those with the most free space first. */
export function chooseNodes(candidates: readonly Candidate[], sizeBytes: number, count: number): NodeAddress[] {
  return candidates
    .filter(({ freeBytes }) => freeBytes > sizeBytes)
    .toSorted((a, b) => b.freeBytes - a.freeBytes || (a.node.name < b.node.name ? -1 : 1))
    .slice(0, count)
    .map(({ node }) => node);
}
