/**
 * Gang scheduling, for pods with the labels `pod-group.scheduling.sigs.k8s.io/name` and `…/min-available`. No member of
 * a group is placed until at least `min-available` members fit.
 */
import { type PodMatcher, selectedPods } from './cluster/matcher.ts';
import { definePlugin } from './framework/plugin.ts';
import type { PodInfo, PodShape } from './types.ts';

const nameLabel = 'pod-group.scheduling.sigs.k8s.io/name';
const leastLabel = 'pod-group.scheduling.sigs.k8s.io/min-available';

export interface Gang {
  readonly id: string;
  readonly name: string;
  /** The minimum number of members that must be placed. */
  readonly least: number;
  /** Matches all members of the group. */
  readonly matcher: PodMatcher;
}

/**
 * The plugin to which the refusal of an incomplete group is attributed. No cluster event requeues the group's pods;
 * they are decided again when another member arrives.
 */
export const incompleteGang = definePlugin({ name: 'PodGroup', curedBy: [] });

export function gangOf({ namespace, labels }: PodShape): Gang | undefined {
  const name = labels[nameLabel];
  if (name === undefined) return undefined;
  const least = Number(labels[leastLabel]);
  if (!Number.isSafeInteger(least) || least < 2) return undefined;
  const matcher = selectedPods({
    namespaces: [namespace],
    labels: [{ key: nameLabel, operator: 'In', values: [name] }],
  });
  return { id: `${namespace}/${name}`, name, least, matcher };
}

/** The pending members of each gang, in the order in which they were added or last updated. */
export class Gangs {
  readonly #members = new Map<string, Map<string, PodInfo>>();

  add(pod: PodInfo): void {
    const gang = gangOf(pod.shape);
    if (!gang) return;
    const members = this.#members.get(gang.id);
    if (members) members.set(pod.key, pod);
    else this.#members.set(gang.id, new Map([[pod.key, pod]]));
  }

  delete(pod: PodInfo): void {
    const gang = gangOf(pod.shape);
    const members = gang && this.#members.get(gang.id);
    members?.delete(pod.key);
    if (members?.size === 0) this.#members.delete(gang!.id);
  }

  membersOf({ id }: Gang): readonly PodInfo[] {
    return [...(this.#members.get(id)?.values() ?? [])];
  }
}
