/**
 * Lists which nodes have which images, from the nodes' status. As with kubelet, a node reports only its 50 largest
 * images. Pure.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { normalizeReference } from '../../lib/image-reference.ts';

export interface ImageRow {
  /** The image's tags, or its digests if it has no tag. */
  readonly names: readonly string[];
  readonly digests: readonly string[];
  readonly sizeBytes: number;
  readonly nodes: readonly string[];
}

export function imageRows(nodes: readonly Node[]): ImageRow[] {
  const rows = new Map<string, { names: Set<string>; digests: Set<string>; sizeBytes: number; nodes: string[] }>();
  for (const { metadata, status } of nodes) {
    for (const { names = [], sizeBytes = 0 } of status?.images ?? []) {
      const digests = names.filter((name) => name.includes('@'));
      const tags = names.filter((name) => !name.includes('@'));
      // Groups by digest where there is one, because a tag may point to different images on different nodes.
      const key = JSON.stringify(digests.length > 0 ? digests.map((name) => name.split('@')[1]).sort() : tags.sort());
      const row = rows.get(key) ?? { names: new Set(), digests: new Set(), sizeBytes, nodes: [] };
      for (const tag of tags) row.names.add(tag);
      for (const digest of digests) row.digests.add(digest);
      row.nodes.push(metadata?.name ?? '');
      rows.set(key, row);
    }
  }
  return [...rows.values()]
    .map(({ names, digests, sizeBytes, nodes: having }) => ({
      names: [...(names.size > 0 ? names : digests)].sort(),
      digests: [...digests].sort(),
      sizeBytes,
      nodes: having.sort(),
    }))
    .sort((a, b) => (a.names.join() < b.names.join() ? -1 : 1));
}

/** Returns the rows with this name. A tag matches several if it points to different images on different nodes. */
export function rowsNamed(rows: readonly ImageRow[], image: string): ImageRow[] {
  const name = normalizeReference(image);
  return rows.filter(({ names, digests }) =>
    [...names, ...digests].some((one) => one === image || normalizeReference(one) === name),
  );
}

export function imageTable(rows: readonly ImageRow[], nodeCount: number): string[][] {
  const mib = (bytes: number) => `${(bytes / 1024 / 1024).toFixed(1)} MiB`;
  return [
    ['IMAGE', 'SIZE', 'NODES'],
    ...rows.map(({ names, sizeBytes, nodes }) => [
      names.join(', '),
      mib(sizeBytes),
      nodes.length === nodeCount ? `all ${nodeCount}` : nodes.join(', '),
    ]),
  ];
}
