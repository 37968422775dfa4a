/** Deletes the objects that an add-on no longer has, except those that `keep.ts` protects. */
import { ApiError } from '../api/status.ts';
import { gone } from '../controllers/runtime/gone.ts';
import { type ClusterObjects, resourceOf } from './cluster-objects.ts';
import { findCondition, type Problem, waiting } from './health.ts';
import { KeepRules } from './keep.ts';
import { describe, ownerOf, stageOf, stages } from './plan.ts';
import type { InventoryEntry } from './types.ts';

export interface Pruned {
  /** The entries that are not deleted yet and must be retried. `problem` gives the reason. */
  readonly remaining: readonly InventoryEntry[];
  readonly problem?: Problem | undefined;
  readonly notes: readonly string[];
}

/**
 * Deletes the entries' objects in descending stage order. Custom resources must be gone before anything else is
 * deleted, because their finalizers need their operator.
 */
export async function prune(
  cluster: ClusterObjects,
  addon: string,
  entries: readonly InventoryEntry[],
): Promise<Pruned> {
  const byStage = Map.groupBy(entries, (entry) => stageOf(entry.kind, cluster.kindOf(entry)?.isCustom ?? false));
  const rules = new KeepRules(cluster);
  const remaining: InventoryEntry[] = [];
  const notes: string[] = [];
  let problem: Problem | undefined;

  const remove = async (entry: InventoryEntry, stage: number): Promise<string | undefined> => {
    const kind = cluster.kindOf(entry);
    const live = await cluster.get(entry);
    if (!kind || !live || ownerOf(live) !== addon) return undefined;
    const { uid, resourceVersion, deletionTimestamp } = live.metadata!;
    if (!deletionTimestamp) {
      const reason = await rules.reason(entry, live);
      if (reason) return void notes.push(`kept ${describe(entry)}: ${reason}`);
      const options = { propagationPolicy: 'Background', preconditions: { uid, resourceVersion } } as const;
      await gone(cluster.client.delete(resourceOf(kind), entry, options));
    }
    // Also wait until a namespace or CRD is gone, so that the user can enable the add-on again as soon as its removal
    // is reported.
    const isAwaited = kind.isCustom || stage === stages.namespaces || stage === stages.definitions;
    const left = isAwaited ? await cluster.get(entry) : undefined;
    if (!left) return undefined;
    const finalizers = left.metadata?.finalizers?.join(', ');
    const why = findCondition(left, 'Failed', 'True')?.message ?? (finalizers && `finalizers: ${finalizers}`);
    return `waiting for its deletion${why ? ` (${why})` : ''}`;
  };

  for (const [stage, group] of [...byStage].sort(([a], [b]) => b - a)) {
    if (problem) {
      remaining.push(...group);
      continue;
    }
    for (const entry of group) {
      const why = await remove(entry, stage).catch((error: unknown) => {
        if (error instanceof ApiError) return error.message;
        throw error;
      });
      if (why === undefined) continue;
      remaining.push(entry);
      problem ??= waiting(`${describe(entry)}: ${why}`);
    }
  }
  return { remaining, problem, notes };
}
