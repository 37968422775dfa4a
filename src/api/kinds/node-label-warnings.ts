/** Warnings about deprecated node labels in selectors. */
import type { NodeSelectorTerm } from '../generated/types/core-v1.ts';
import { validLabelValue } from '../meta/names.ts';

const deprecated: Readonly<Record<string, string>> = {
  'beta.kubernetes.io/arch': 'deprecated since v1.14; use "kubernetes.io/arch" instead',
  'beta.kubernetes.io/os': 'deprecated since v1.14; use "kubernetes.io/os" instead',
  'failure-domain.beta.kubernetes.io/region': 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  'failure-domain.beta.kubernetes.io/zone': 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  'beta.kubernetes.io/instance-type': 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
};

/** Returns the deprecation message for a label, or undefined. */
export function deprecatedNodeLabel(key: string): string | undefined {
  return Object.hasOwn(deprecated, key) ? deprecated[key] : undefined;
}

/**
 * Warns about deprecated labels in a node selector term. If `preferred` is set, also warns about invalid values, which
 * validation allows in preferred terms.
 */
export function nodeTermWarnings(term: NodeSelectorTerm, field: string, preferred = false): string[] {
  return (term.matchExpressions ?? []).flatMap(({ key, values = [] }, index) => {
    const here = `${field}.matchExpressions[${index}]`;
    const message = deprecatedNodeLabel(key);
    const wrong = preferred ? values.entries() : [];
    return [
      ...(message ? [`${here}.key: ${key} is ${message}`] : []),
      ...[...wrong].flatMap(([at, value]) => {
        const problem = validLabelValue(value);
        return problem ? [`${here}.values[${at}]: ${value} is invalid, ${problem}`] : [];
      }),
    ];
  });
}
