/** The table of `trimast volume list`. Pure. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { humanDuration } from '../../api/table/duration.ts';
import { claimClass } from '../../api/volume-binding/facts.ts';
import { homeOf } from '../../api/volume-binding/home.ts';
import { dataProblemOf } from '../../api/volume-binding/inventory.ts';
import type { VolumeSnapshot } from '../../api/volume-snapshots/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import { type Usage, usersOf, type VolumeFacts } from './facts.ts';

export interface VolumeRow {
  readonly namespace: string;
  readonly claim: string;
  readonly volume?: string | undefined;
  /** The claim's capacity, or else its request. */
  readonly size: string;
  readonly usage?: Usage | undefined;
  /** The node that stores the volume, or else the nodes of the pods that use the claim. */
  readonly nodes: readonly string[];
  readonly pods: readonly string[];
  readonly class: string;
  readonly state: string;
  readonly newestSnapshot?: { readonly name: string; readonly time: string } | undefined;
}

export function rowsOf(facts: VolumeFacts): VolumeRow[] {
  return facts.claims.map((claim) => rowOf(claim, facts));
}

function rowOf(claim: PersistentVolumeClaim, facts: VolumeFacts): VolumeRow {
  const { metadata, spec, status } = claim;
  const volume = facts.volumes.find((one) => one.metadata?.name === spec?.volumeName);
  const home = volume && homeOf(volume, facts.nodes);
  const pods = usersOf(claim, facts.pods);
  const newest = newestSnapshot(claim, facts.snapshots);
  const problem = home?.problem ? 'Unreachable' : dataProblemOf(volume);
  return {
    namespace: metadata?.namespace ?? '',
    claim: metadata?.name ?? '',
    ...(spec?.volumeName && { volume: spec.volumeName }),
    size: String(status?.capacity?.storage ?? spec?.resources?.requests?.storage ?? ''),
    usage: facts.usage.get(keyOf(claim)),
    nodes: home ? [home.node] : [...new Set(pods.flatMap((pod) => pod.spec?.nodeName ?? []))],
    pods: pods.map((pod) => pod.metadata!.name!),
    class: claimClass(claim),
    state: metadata?.deletionTimestamp ? 'Terminating' : (problem ?? status?.phase ?? 'Pending'),
    ...(newest && { newestSnapshot: { name: newest.metadata!.name!, time: takenAt(newest) } }),
  };
}

/** Returns the claim's newest snapshot that is ready to use. */
export function newestSnapshot(
  { metadata }: PersistentVolumeClaim,
  snapshots: readonly VolumeSnapshot[],
): VolumeSnapshot | undefined {
  return snapshots
    .filter(({ metadata: its, spec, status }) => {
      const isOfClaim = spec.source.persistentVolumeClaimName === metadata?.name;
      return isOfClaim && its?.namespace === metadata?.namespace && status?.readyToUse === true;
    })
    .sort((a, b) => Date.parse(takenAt(b)) - Date.parse(takenAt(a)))[0];
}

export function takenAt({ metadata, status }: VolumeSnapshot): string {
  return status?.creationTime ?? String(metadata?.creationTimestamp ?? '');
}

const title = ['CLAIM', 'SIZE', 'USED', 'NODE', 'PODS', 'CLASS', 'STATE', 'SNAPSHOT'];

export function tableOf(rows: readonly VolumeRow[], nowMs: number, hasNamespaces: boolean): string[][] {
  const cells = rows.map((row) => {
    const own = [
      row.claim,
      row.size,
      row.usage ? sizeText(row.usage.usedBytes) : '',
      row.nodes.join(','),
      row.pods.join(','),
      row.class,
      row.state,
      row.newestSnapshot ? `${humanDuration(nowMs - Date.parse(row.newestSnapshot.time))} ago` : '',
    ].map((cell) => cell || '-');
    return hasNamespaces ? [row.namespace, ...own] : own;
  });
  return [hasNamespaces ? ['NAMESPACE', ...title] : title, ...cells];
}

const units = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi'];

/** Formats bytes as a short Kubernetes quantity, such as `3.2Gi`. */
export function sizeText(bytes: number): string {
  const step = bytes < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log2(bytes) / 10));
  const value = bytes / 1024 ** step;
  return `${value < 10 && step > 0 ? Math.round(value * 10) / 10 : Math.round(value)}${units[step]}`;
}
