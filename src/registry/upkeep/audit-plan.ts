/**
 * Plans the corrections that make the records match the disks, and the files to remove. The disks are authoritative.
 * Pure.
 */
import type { ImageBlob } from '../../api/image-registry/types.ts';
import type { NodeAddress } from '../blobs/node-store.ts';
import type { Digest } from '../digest.ts';
import { unrecordedLayers } from '../reconcile/findings.ts';
import { imageKey } from '../reconcile/manifest-copy.ts';
import type { Survey } from '../reconcile/survey.ts';
import { judgeUnrecordedCopy, neededBlobs, neededKey } from './plan.ts';

export interface AuditPlan {
  /** Copies that are on a disk and are to be added to their record. */
  readonly found: { readonly blob: ImageBlob; readonly node: NodeAddress }[];
  /** Copies that are in the record and not on the disk. */
  readonly missing: { readonly blob: ImageBlob; readonly node: NodeAddress }[];
  /**
   * The blob files to remove. For a surplus copy, `others` lists the nodes that keep the blob. `others` is absent if
   * the blob has no record in any namespace.
   */
  readonly remove: { readonly digest: Digest; readonly node: NodeAddress; readonly others?: readonly NodeAddress[] }[];
  /** Manifest copies from other epochs that can be removed, because their image exists in the cluster. */
  readonly outdated: { readonly id: string; readonly node: NodeAddress }[];
  readonly unrecorded: ReadonlySet<Digest>;
}

export function planAudit(survey: Survey, wantedCopies: number): AuditPlan {
  const unrecorded = new Set(unrecordedLayers(survey).map(({ digest }) => digest));
  const plan: AuditPlan = { found: [], missing: [], remove: [], outdated: [], unrecorded };
  const needed = neededBlobs(survey.images);
  const records = Map.groupBy(survey.blobs, ({ spec }) => spec.digest);
  const present = new Set(survey.images.map(({ metadata, spec }) => imageKey(metadata?.namespace, spec)));
  const disks = new Map<string, ReadonlySet<Digest> | undefined>([
    ...[...survey.silent.keys()].map((name) => [name, undefined] as const),
    ...survey.disks.map(({ node, blobs }) => [node.name, new Set(blobs.keys())] as const),
  ]);
  for (const { node, blobs, earlier } of survey.disks) {
    const isHolder = ({ spec }: ImageBlob) => spec.nodes.includes(node.name);
    for (const blob of survey.blobs)
      if (isHolder(blob) && !blobs.has(blob.spec.digest)) plan.missing.push({ blob, node });
    for (const [id, copy] of earlier)
      if (present.has(imageKey(copy.namespace, copy.spec))) plan.outdated.push({ id, node });
    for (const digest of blobs.keys()) {
      const own = records.get(digest);
      if (!own) {
        if (!unrecorded.has(digest)) plan.remove.push({ digest, node });
        continue;
      }
      const verdicts = own.map((blob) =>
        isHolder(blob) || !needed.has(neededKey(blob.metadata?.namespace, digest))
          ? 'keep'
          : judgeUnrecordedCopy(blob, disks, wantedCopies),
      );
      for (const [index, blob] of own.entries()) if (verdicts[index] === 'adopt') plan.found.push({ blob, node });
      if (!verdicts.every((verdict) => verdict === 'surplus')) continue;
      const holders = new Set(own.flatMap(({ spec }) => spec.nodes));
      const others = survey.disks.filter((disk) => holders.has(disk.node.name) && disk.blobs.has(digest));
      plan.remove.push({ digest, node, others: others.map((disk) => disk.node) });
    }
  }
  return plan;
}
