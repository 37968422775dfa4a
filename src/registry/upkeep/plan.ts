/** Plans how to give every needed blob its number of copies, and which blobs to remove. Pure. */
import type { Image, ImageBlob } from '../../api/image-registry/types.ts';
import { liveHolds } from '../holds.ts';

export interface NodeFacts {
  readonly isReady: boolean;
  /** When the node's Ready condition last changed or, if that is unknown, when the node was created. */
  readonly sinceMs: number;
}

export interface Observed {
  readonly blobs: readonly ImageBlob[];
  /** The keys `NAMESPACE DIGEST` of all blobs that manifests reference. */
  readonly needed: ReadonlySet<string>;
  readonly nodes: ReadonlyMap<string, NodeFacts>;
  readonly nowMs: number;
}

export interface Plan {
  readonly remove: readonly ImageBlob[];
  /**
   * Needed blobs with too few copies, of which at least one is on a ready node. `holders` are the ready nodes that have
   * one.
   */
  readonly copy: readonly { readonly blob: ImageBlob; readonly holders: readonly string[] }[];
  /** Blobs with too many copies. */
  readonly trim: readonly { readonly blob: ImageBlob; readonly keep: readonly string[] }[];
  /** When to plan again even if nothing changes. */
  readonly nextMs: number | undefined;
}

/** A node that has been unready for less than this is assumed to be restarting, and its blobs are not re-replicated. */
export const lostAfterMs = 30_000;

export function neededKey(namespace: string | undefined, digest: string): string {
  return `${namespace} ${digest}`;
}

/** The {@link neededKey} of every blob that a manifest names. */
export function neededBlobs(images: readonly Image[]): Set<string> {
  return new Set(
    images.flatMap(({ metadata, spec }) => (spec.blobs ?? []).map((digest) => neededKey(metadata?.namespace, digest))),
  );
}

export function planUpkeep({ blobs, needed, nodes, nowMs }: Observed, wantedCopies: number, holdMs: number): Plan {
  const remove: ImageBlob[] = [];
  const copy: { blob: ImageBlob; holders: string[] }[] = [];
  const trim: { blob: ImageBlob; keep: string[] }[] = [];
  let nextMs = Number.POSITIVE_INFINITY;
  for (const blob of blobs) {
    const { spec, metadata } = blob;
    const holds = liveHolds(spec, nowMs, holdMs);
    if (!needed.has(neededKey(metadata?.namespace, spec.digest))) {
      if (holds.length === 0) remove.push(blob);
      else nextMs = Math.min(nextMs, ...holds.map(({ since }) => Date.parse(since) + holdMs));
      continue;
    }
    const ready = spec.nodes.filter((name) => nodes.get(name)?.isReady);
    const away = spec.nodes.flatMap((name) => {
      const node = nodes.get(name);
      return node && !node.isReady && nowMs - node.sinceMs < lostAfterMs ? [node.sinceMs + lostAfterMs] : [];
    });
    if (ready.length > wantedCopies) trim.push({ blob, keep: ready.slice(0, wantedCopies) });
    else if (ready.length + away.length < wantedCopies && ready.length > 0) copy.push({ blob, holders: ready });
    else if (ready.length < wantedCopies) nextMs = Math.min(nextMs, ...away);
  }
  return { remove, copy, trim, nextMs: Number.isFinite(nextMs) ? nextMs : undefined };
}

/**
 * Classifies a copy of a needed blob on a node that the blob's record does not list. It is surplus only if enough other
 * copies were seen on disks. `disks` maps each ready node to its digests, or to undefined if it did not respond.
 */
export function judgeUnrecordedCopy(
  { spec }: ImageBlob,
  disks: ReadonlyMap<string, ReadonlySet<string> | undefined>,
  wantedCopies: number,
): 'adopt' | 'keep' | 'surplus' {
  const seen = spec.nodes.filter((name) => disks.get(name)?.has(spec.digest)).length;
  if (seen >= wantedCopies) return 'surplus';
  const unknown = spec.nodes.filter((name) => disks.has(name) && !disks.get(name)).length;
  return seen + unknown < wantedCopies ? 'adopt' : 'keep';
}
