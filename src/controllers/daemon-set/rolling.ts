/**
 * Picks the next outdated pods to replace, within maxUnavailable or maxSurge. Those that are unavailable are replaced
 * first, regardless of the limit. Pure.
 */
import type { DaemonSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { scaledValue } from '../../api/meta/int-or-string.ts';
import { isDeleting } from '../shared/owners.ts';
import type { NodeState, PodView, Step } from './plan.ts';

export function planRollingUpdate(daemonSet: DaemonSet, nodes: readonly NodeState[], view: PodView): Step {
  const { maxSurge = 0, maxUnavailable = 1 } = daemonSet.spec?.updateStrategy?.rollingUpdate ?? {};
  const wanted = nodes.filter((node) => node.wanted);
  const surge = scaledValue(maxSurge, wanted.length, true) ?? 0;
  if (surge > 0) return { create: surgeOn(wanted, surge, view), delete: [] };
  const unavailable = Math.max(1, scaledValue(maxUnavailable, wanted.length, true) ?? 1);
  return { create: [], delete: replaced(wanted, unavailable, view) };
}

function replaced(nodes: readonly NodeState[], allowed: number, { isAvailable, isUpToDate }: PodView): Pod[] {
  const broken: Pod[] = [];
  const serving: Pod[] = [];
  let unavailable = 0;
  for (const { pods } of nodes) {
    const [pod] = pods;
    if (pod && pods.length === 1 && !isDeleting(pod)) {
      if (isAvailable(pod)) {
        if (!isUpToDate(pod)) serving.push(pod);
        continue;
      }
      if (!isUpToDate(pod)) broken.push(pod);
    }
    unavailable++;
  }
  return [...broken, ...serving.slice(0, Math.max(0, allowed - unavailable))];
}

/** Returns the nodes that get a second pod. A later step deletes the old pod (see `surplusOf` in `plan.ts`). */
function surgeOn(nodes: readonly NodeState[], allowed: number, { isAvailable, isUpToDate }: PodView): string[] {
  const old = nodes.filter(({ pods }) => pods.length === 1 && !isDeleting(pods[0]!) && !isUpToDate(pods[0]!));
  const broken = old.filter(({ pods }) => !isAvailable(pods[0]!));
  const serving = old.filter((node) => !broken.includes(node));
  const surging = nodes.filter(({ pods }) => pods.length > 1).length;
  return [...broken, ...serving.slice(0, Math.max(0, allowed - surging))].map(({ name }) => name);
}
