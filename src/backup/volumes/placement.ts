/** Which volumes move together, and which node gets them. Pure. */
import type { Node, PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { keyOf } from '../../client/object-cache.ts';
import { canHoldVolumes, type LocalVolume, localVolumeOf, podsUsing } from './local-volume.ts';

export interface ClusterVolumes {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volumes: readonly PersistentVolume[];
  readonly nodes: readonly Node[];
  readonly pods: readonly Pod[];
}

/** By `namespace/name` of the claim. */
export function localVolumes({ claims, volumes }: ClusterVolumes): Map<string, LocalVolume> {
  const byName = new Map(volumes.map((volume) => [volume.metadata?.name, volume]));
  return new Map(
    claims.flatMap((claim) => {
      const volume = localVolumeOf(claim, byName.get(claim.spec?.volumeName));
      return volume ? [[keyOf(claim), volume] as const] : [];
    }),
  );
}

/** The function returns the schedulable node with the fewest volumes, and counts `count` more on it. */
export function nodeChooser(cluster: ClusterVolumes): (count: number, except?: string) => string {
  const held = [...localVolumes(cluster).values()];
  const isOpen = ({ spec }: Node) =>
    !spec?.unschedulable && !spec?.taints?.some((t) => t.effect !== 'PreferNoSchedule');
  const loads = cluster.nodes
    .filter((node) => canHoldVolumes(node) && isOpen(node))
    .map(({ metadata }) => ({
      name: metadata!.name!,
      load: held.filter(({ node }) => node === metadata?.name).length,
    }));
  return (count, except) => {
    const [best] = loads.filter(({ name }) => name !== except).sort((a, b) => a.load - b.load);
    if (!best) throw new Error('no ready node without taints can take the volumes: join one, or name one');
    best.load += count;
    return best.name;
  };
}

export interface MoveGroup {
  readonly claims: readonly PersistentVolumeClaim[];
  readonly to: string;
}

/** Claims that share a pod form one group. @throws Error if a pod would end up with volumes on two nodes */
export function planMoves(cluster: ClusterVolumes, wanted: readonly string[], to: string | undefined): MoveGroup[] {
  const volumes = localVolumes(cluster);
  const unknown = wanted.find((key) => !volumes.has(key));
  if (unknown !== undefined) throw new Error(`"${unknown}" is not a claim with a local volume`);
  const local = cluster.claims.filter((claim) => volumes.has(keyOf(claim)));
  const choose = nodeChooser(cluster);
  const left = new Set(local.filter((claim) => wanted.includes(keyOf(claim))));
  const groups: MoveGroup[] = [];
  for (const first of left) {
    const group = new Set([first]);
    for (const member of group) {
      const pods = podsUsing(member, cluster.pods);
      for (const other of local) if (podsUsing(other, pods).length > 0) group.add(other);
    }
    const staying = [...group].filter((claim) => !left.has(claim));
    const nodeOf = (claim: PersistentVolumeClaim) => volumes.get(keyOf(claim))!.node;
    // An interrupted move has left part of the group on its target.
    const elsewhere = staying.map(nodeOf).find((node) => node !== nodeOf(first));
    const target = to ?? elsewhere ?? choose(group.size, nodeOf(first));
    const split = staying.find((claim) => nodeOf(claim) !== target);
    if (split) throw new Error(`a pod uses both ${keyOf(first)} and ${keyOf(split)}: name both, to move them together`);
    groups.push({ claims: [...group].filter((claim) => left.delete(claim)), to: target });
  }
  return groups;
}
