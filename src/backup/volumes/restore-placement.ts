/** Chooses the node for each restored volume. Pure. */
import { claimNames } from '../../api/meta/pod-claims.ts';
import { canHoldVolumes } from './local-volume.ts';
import { type ClusterVolumes, NoFitError, nodeChooser, type WantedVolume } from './placement.ts';

export interface RestoredVolume extends WantedVolume {
  /** The node of the claim's present volume, or else the node that the backup was taken on. */
  readonly home: string;
  readonly hasVolume: boolean;
}

export interface RestorePlacement {
  /** The target node for each claim key. A claim that fits nowhere is omitted. */
  readonly nodes: ReadonlyMap<string, string>;
  readonly notes: readonly string[];
}

/**
 * If the user named a node, it is used even if a pod does not fit there, so that the data can always be restored.
 * @throws Error if a volume needs a new node and there is no candidate
 */
export function placeRestores(
  wanted: readonly RestoredVolume[],
  cluster: ClusterVolumes,
  named: string | undefined,
): RestorePlacement {
  const { fit } = cluster;
  const choose = nodeChooser(cluster);
  const nodes = new Map<string, string>();
  const notes: string[] = [];
  const assign = (group: readonly RestoredVolume[], node: string) => {
    for (const { key } of group) nodes.set(key, node);
    fit?.reserve(group, node);
  };
  const isBack = (home: string) => canHoldVolumes(cluster.nodes.find(({ metadata }) => metadata?.name === home));
  /** Assigns the group to a node, or returns why no node fits. */
  const place = (group: readonly RestoredVolume[]): string | undefined => {
    const { home } = group[0]!;
    try {
      const fitsAtHome = isBack(home) && fit?.refusal(group, home) === undefined;
      assign(group, fitsAtHome ? home : choose(group.length, undefined, group));
      return undefined;
    } catch (error) {
      if (error instanceof NoFitError) return error.message;
      throw error;
    }
  };

  // If a claim's node is available, the claim most likely still has its data, and its transfer will be skipped.
  const present = wanted.filter(({ hasVolume, home }) => hasVolume && isBack(home));
  for (const { key, home } of present) nodes.set(key, named ?? home);
  // Volumes that shared a node are placed together again if they fit, because a pod that does not exist yet may use
  // several of them.
  const lost = wanted.filter((volume) => !present.includes(volume));
  for (const group of Map.groupBy(lost, ({ home }) => home).values()) {
    if (named !== undefined) {
      const refusal = fit?.refusal(group, named);
      if (refusal !== undefined) notes.push(`Warning: ${refusal}`);
      assign(group, named);
    } else if (place(group) !== undefined) {
      for (const part of splitByPod(group, cluster)) {
        const why = place(part);
        if (why !== undefined) notes.push(...part.map(({ key }) => `${key} is left out, because ${why}`));
      }
    }
  }
  return { nodes, notes };
}

/** Splits a group so that volumes that share a pod stay together. Volumes without a pod form one more part. */
function splitByPod(group: readonly RestoredVolume[], { pods }: ClusterVolumes): RestoredVolume[][] {
  let parts: RestoredVolume[][] = [];
  for (const pod of pods) {
    const keys = claimNames(pod).map((name) => `${pod.metadata?.namespace}/${name}`);
    const used = group.filter(({ key }) => keys.includes(key));
    if (used.length === 0) continue;
    const joined = parts.filter((part) => part.some((volume) => used.includes(volume)));
    parts = [...parts.filter((part) => !joined.includes(part)), [...new Set([...joined.flat(), ...used])]];
  }
  const unused = group.filter((volume) => !parts.some((part) => part.includes(volume)));
  return unused.length > 0 ? [...parts, unused] : parts;
}
