/**
 * Which pods are meant: by affinity terms, by spread constraints, by a common owner. Matchers with the same `id` mean
 * the same, and an index finds those that mean a given pod without asking all of them.
 */
import { type LabelRequirements, matchesLabels } from '../../api/meta/label-selector.ts';
import type { Labels, PodShape } from '../types.ts';

/** Labels of a namespace; undefined: not known. */
export type NamespaceLabels = (namespace: string) => Labels | undefined;

type MatchedPod = Pick<PodShape, 'namespace' | 'labels' | 'ownerUid'>;

export interface PodMatcher {
  readonly id: string;
  /** What all that match have in common, as in {@link marksOf}; undefined: nothing that is known. */
  readonly mark: string | undefined;
  /** It asks for labels of namespaces, which may change. */
  readonly asksNamespaces: boolean;
  matches(pod: MatchedPod, namespaceLabels: NamespaceLabels): boolean;
}

export interface PodSelection {
  readonly namespaces: readonly string[];
  /** In addition to `namespaces`. */
  readonly namespaceSelector?: LabelRequirements | undefined;
  /** Undefined: nobody. */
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

/** Pods that match each of them. */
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
/** No label begins like this. */
const ownerMark = (uid: string) => `=${uid}`;

/** Under each of these an index has what may match the pod. */
export function marksOf(labels: Labels, ownerUid: string | undefined): string[] {
  const marks = Object.entries(labels).map(([key, value]) => labelMark(key, value));
  if (ownerUid !== undefined) marks.push(ownerMark(ownerUid));
  return marks;
}

/** Things that have a matcher, found by a pod that it means. */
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
    // The last turn is for those without a mark.
    for (let i = 0; i <= pod.marks.length; i++) {
      const items = this.#byMark.get(i < pod.marks.length ? pod.marks[i] : undefined);
      if (items) for (const item of items) if (item.matcher.matches(pod, namespaceLabels)) found.push(item);
    }
    return found;
  }
}
