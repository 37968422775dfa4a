/**
 * Finds the pods that each autoscaler's target selects. It is an error if two autoscalers select the same pod, because
 * each would scale on the other's load. Pure.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { type LabelRequirements, matchesLabels, parseLabelSelector } from '../../api/meta/label-selector.ts';
import type { AutoscalerView } from './plan.ts';

type Selection = AutoscalerView['selection'];

export interface Selecting {
  readonly namespace: string;
  /** The autoscaler's name. */
  readonly name: string;
  /** The label selector from the target's scale. */
  readonly selector: string | undefined;
}

export class Selections {
  readonly #podsOf: (namespace: string) => readonly Pod[];
  /** A snapshot of the pods, by namespace. */
  readonly #pods = new Map<string, PodsByLabel>();
  readonly #selected = new Map<Selecting, Selection>();
  readonly #selecting = new Map<Pod, Selecting[]>();

  constructor(podsOf: (namespace: string) => readonly Pod[]) {
    this.#podsOf = podsOf;
  }

  /** Every autoscaler must be added before the first call to `of`. */
  add(one: Selecting): void {
    const pods = this.#pods.get(one.namespace) ?? new PodsByLabel(this.#podsOf(one.namespace));
    this.#pods.set(one.namespace, pods);
    const selection = select(one.selector, pods);
    this.#selected.set(one, selection);
    if (!('pods' in selection)) return;
    for (const pod of selection.pods) {
      const others = this.#selecting.get(pod);
      if (others) others.push(one);
      else this.#selecting.set(pod, [one]);
    }
  }

  of(one: Selecting): Selection {
    const selection = this.#selected.get(one)!;
    if (!('pods' in selection)) return selection;
    const all = new Set(selection.pods.flatMap((pod) => this.#selecting.get(pod)!));
    if (all.size <= 1) return selection;
    const names = [...all].map(({ name, namespace }) => `{${name} ${namespace}}`).sort();
    const error = `pods by selector ${one.selector} are controlled by multiple HPAs: [${names.join(' ')}]`;
    return { event: 'AmbiguousSelector', reason: 'AmbiguousSelector', message: error, error };
  }
}

/** Indexes pods by label. Most selectors require a label value, so only pods with that value need checking. */
class PodsByLabel {
  readonly #all: readonly Pod[];
  /** The pods by label key, then by label value. */
  readonly #indexes = new Map<string, Map<string | undefined, Pod[]>>();

  constructor(all: readonly Pod[]) {
    this.#all = all;
  }

  select(requirements: LabelRequirements): Pod[] {
    const first = requirements.find(({ operator }) => operator === 'In');
    const index = first && this.#index(first.key);
    const candidates = index ? [...new Set(first.values)].flatMap((value) => index.get(value) ?? []) : this.#all;
    return candidates.filter(({ metadata }) => matchesLabels(requirements, metadata?.labels));
  }

  #index(key: string): Map<string | undefined, Pod[]> {
    const index = this.#indexes.get(key) ?? Map.groupBy(this.#all, ({ metadata }) => metadata?.labels?.[key]);
    this.#indexes.set(key, index);
    return index;
  }
}

function select(selector: string | undefined, pods: PodsByLabel): Selection {
  if (!selector) {
    const message = "the HPA target's scale is missing a selector";
    return { event: 'SelectorRequired', reason: 'InvalidSelector', message, error: 'selector is required' };
  }
  try {
    return { pods: pods.select(parseLabelSelector(selector)) };
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const error = `couldn't convert selector into a corresponding internal selector object: ${why}`;
    return { event: 'InvalidSelector', reason: 'InvalidSelector', message: error, error };
  }
}
