/** What has to be done so that every blob that is needed has its copies, and no other takes space. Pure. */
import type { Image, ImageBlob } from '../../api/image-registry/types.ts';
import { liveHolds } from '../holds.ts';

export interface NodeFacts {
  readonly isReady: boolean;
  /** When that last changed. */
  readonly sinceMs: number;
}

export interface Observed {
  readonly blobs: readonly ImageBlob[];
  /** `NAMESPACE DIGEST` of all blobs that manifests name. */
  readonly needed: ReadonlySet<string>;
  readonly nodes: ReadonlyMap<string, NodeFacts>;
  readonly nowMs: number;
}

export interface Plan {
  readonly remove: readonly ImageBlob[];
  /** Too few nodes have it. `holders` are those that can give it. */
  readonly copy: readonly { readonly blob: ImageBlob; readonly holders: readonly string[] }[];
  /** More nodes have it than need to. */
  readonly trim: readonly { readonly blob: ImageBlob; readonly keep: readonly string[] }[];
  /** When to look again although nothing changes. */
  readonly nextMs: number | undefined;
}

/** A node that is away for less than this is restarting; its blobs are not copied. */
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
 * Decides about a file of a needed blob on a node that the blob's record does not name. The file is surplus only when
 * enough other copies were seen on disks. `disks`: digests by ready node; undefined for one that did not answer.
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
