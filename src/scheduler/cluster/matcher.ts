/**
 * Matchers select pods for affinity terms, spread constraints or a common owner. Matchers with the same `id` are
 * equivalent. An index finds the matchers for a given pod without testing all of them.
 */
import { type LabelRequirements, matchesLabels } from '../../api/meta/label-selector.ts';
import type { Labels, PodShape } from '../types.ts';

/** Returns a namespace's labels, or undefined if the namespace is unknown. */
export type NamespaceLabels = (namespace: string) => Labels | undefined;

type MatchedPod = Pick<PodShape, 'namespace' | 'labels' | 'ownerUid'>;

export interface PodMatcher {
  readonly id: string;
  /**
   * An index key from {@link marksOf} that every matching pod has. If undefined, the matcher is tested against every
   * pod.
   */
  readonly mark: string | undefined;
  /** Whether the matcher depends on namespace labels, which may change. */
  readonly asksNamespaces: boolean;
  matches(pod: MatchedPod, namespaceLabels: NamespaceLabels): boolean;
}

export interface PodSelection {
  readonly namespaces: readonly string[];
  /** Selects further namespaces by label, in addition to `namespaces`. An empty selector selects all namespaces. */
  readonly namespaceSelector?: LabelRequirements | undefined;
  /** The requirements on pod labels. Undefined selects no pods. */
  readonly labels: LabelRequirements | undefined;
}

export function selectedPods(selection: PodSelection): PodMatcher {
  const { namespaces, namespaceSelector, labels } = selection;
  const equal = labels?.find(({ operator, values }) => operator === 'In' && values.length === 1);
  return {
    id: JSON.stringify(selection),
    mark: equal && labelMark(equal.key, equal.values[0]!),
    asksNamespaces: (namespaceSelector?.length ?? 0) > 0,
    matches(pod, namespaceLabels) {
      if (!labels || !matchesLabels(labels, pod.labels)) return false;
      if (namespaces.includes(pod.namespace)) return true;
      if (!namespaceSelector) return false;
      return namespaceSelector.length === 0 || matchesLabels(namespaceSelector, namespaceLabels(pod.namespace));
    },
  };
}

export function podsOfOwner(uid: string): PodMatcher {
  return { id: ownerMark(uid), mark: ownerMark(uid), asksNamespaces: false, matches: (pod) => pod.ownerUid === uid };
}

/** Returns a matcher for the pods that match all of `matchers`. */
export function matchingAll(matchers: readonly PodMatcher[]): PodMatcher {
  if (matchers.length === 1) return matchers[0]!;
  return {
    id: matchers.map((matcher) => matcher.id).join('&'),
    mark: matchers.find((matcher) => matcher.mark !== undefined)?.mark,
    asksNamespaces: matchers.some((matcher) => matcher.asksNamespaces),
    matches: (pod, namespaceLabels) => matchers.every((matcher) => matcher.matches(pod, namespaceLabels)),
  };
}

const labelMark = (key: string, value: string) => `${key}=${value}`;
/**
 * Returns the index key of an owner. It cannot collide with a label's index key, because label keys are never empty.
 */
const ownerMark = (uid: string) => `=${uid}`;

/** Returns a pod's index keys, under which the matchers that may match it are stored. */
export function marksOf(labels: Labels, ownerUid: string | undefined): string[] {
  const marks = Object.entries(labels).map(([key, value]) => labelMark(key, value));
  if (ownerUid !== undefined) marks.push(ownerMark(ownerUid));
  return marks;
}

/** Indexes items by their matcher, to find those that match a given pod. */
export class MatcherIndex<T extends { readonly matcher: PodMatcher }> {
  readonly #byMark = new Map<string | undefined, Set<T>>();

  add(item: T): void {
    const items = this.#byMark.get(item.matcher.mark);
    if (items) items.add(item);
    else this.#byMark.set(item.matcher.mark, new Set([item]));
  }

  delete(item: T): void {
    const items = this.#byMark.get(item.matcher.mark);
    items?.delete(item);
    if (items?.size === 0) this.#byMark.delete(item.matcher.mark);
  }

  matching(pod: PodShape, namespaceLabels: NamespaceLabels): T[] {
    const found: T[] = [];
    if (this.#byMark.size === 0) return found;
    // The last iteration covers the matchers without an index key.
    for (let i = 0; i <= pod.marks.length; i++) {
      const items = this.#byMark.get(i < pod.marks.length ? pod.marks[i] : undefined);
      if (items) for (const item of items) if (item.matcher.matches(pod, namespaceLabels)) found.push(item);
    }
    return found;
  }
}
