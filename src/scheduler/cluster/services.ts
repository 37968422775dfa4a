/** Groups pods by the Services that select them. */
import { fromLabelSelector } from '../../api/meta/label-selector.ts';
import type { Labels, PodShape } from '../types.ts';
import { type PodMatcher, selectedPods } from './matcher.ts';

export class Services {
  /** Selectors by namespace and name. */
  readonly #selectors = new Map<string, Map<string, Labels>>();
  /** Cached results, cleared whenever a selector changes. */
  #found = new WeakMap<PodShape, { readonly matcher: PodMatcher | undefined }>();

  /** Records a Service's selector. A missing or empty one selects no pods. */
  set(namespace: string, name: string, selector: Labels = {}): void {
    const own = this.#selectors.get(namespace) ?? new Map<string, Labels>();
    if (JSON.stringify(own.get(name) ?? {}) === JSON.stringify(selector)) return;
    if (Object.keys(selector).length > 0) own.set(name, selector);
    else own.delete(name);
    if (own.size > 0) this.#selectors.set(namespace, own);
    else this.#selectors.delete(namespace);
    this.#found = new WeakMap();
  }

  /**
   * Returns a matcher for the pods selected by all of this pod's Services, or undefined if no Service selects this pod.
   */
  alike(pod: PodShape): PodMatcher | undefined {
    let found = this.#found.get(pod);
    if (!found) {
      found = { matcher: this.#find(pod) };
      this.#found.set(pod, found);
    }
    return found.matcher;
  }

  #find({ namespace, labels }: PodShape): PodMatcher | undefined {
    const selecting = [...(this.#selectors.get(namespace)?.values() ?? [])].filter((selector) =>
      Object.entries(selector).every(([key, value]) => Object.hasOwn(labels, key) && labels[key] === value),
    );
    if (selecting.length === 0) return undefined;
    // Sorted, so that the same selection has the same id.
    const matchLabels = Object.fromEntries(selecting.flatMap(Object.entries<string>).sort());
    return selectedPods({ namespaces: [namespace], labels: fromLabelSelector({ matchLabels }) });
  }
}
