import type { LabelSelector } from '../../api/generated/types/meta-v1.ts';
import { fromLabelSelector, type LabelRequirements, matchesLabels } from '../../api/meta/label-selector.ts';

/**
 * Caches parsed selectors, each of which is matched against thousands of pods. This is safe because objects from
 * informers are never mutated.
 */
const known = new WeakMap<LabelSelector, LabelRequirements>();

/**
 * Like `selectorMatches`, but an empty selector selects nothing, so that a workload never claims every pod in its
 * namespace.
 */
export function selects(
  selector: LabelSelector | undefined,
  labels: Readonly<Record<string, string>> | undefined,
): boolean {
  if (!selector) return false;
  let requirements = known.get(selector);
  if (!requirements) {
    requirements = fromLabelSelector(selector) ?? [];
    known.set(selector, requirements);
  }
  return requirements.length > 0 && matchesLabels(requirements, labels);
}
