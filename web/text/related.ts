/** The objects related to an object, and the selectors that find them. */
import type { KubernetesObject, LabelSelector } from '../api/object.ts';

export interface Related {
  /** The `Kind.id` of the related objects. */
  readonly kind: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Whether to keep only objects that this object owns, because others may have the same labels. */
  readonly owned: boolean;
}

const withPods = new Set(['replicasets.apps', 'statefulsets.apps', 'daemonsets.apps', 'jobs.batch']);

export function relatedTo(kind: string, { metadata, spec }: KubernetesObject): Related[] {
  const { name } = metadata;
  const selector = spec?.selector;
  if (withPods.has(kind))
    return [{ kind: 'pods', labelSelector: formatSelector(selector as LabelSelector), owned: true }];
  switch (kind) {
    case 'deployments.apps': {
      const labelSelector = formatSelector(selector as LabelSelector);
      return [
        { kind: 'pods', labelSelector, owned: false },
        { kind: 'replicasets.apps', labelSelector, owned: true },
      ];
    }
    case 'cronjobs.batch':
      return [{ kind: 'jobs.batch', owned: true }];
    case 'nodes':
      return [{ kind: 'pods', fieldSelector: `spec.nodeName=${name}`, owned: false }];
    case 'services': {
      const matchLabels = selector as Record<string, string> | undefined;
      // A Service without a selector has no related pods, because its endpoints are managed manually.
      return matchLabels ? [{ kind: 'pods', labelSelector: formatSelector({ matchLabels }), owned: false }] : [];
    }
    default:
      return [];
  }
}

export function formatSelector({ matchLabels = {}, matchExpressions = [] }: LabelSelector = {}): string {
  const expressions = matchExpressions.map(({ key, operator, values = [] }) => {
    if (operator === 'Exists') return key;
    if (operator === 'DoesNotExist') return `!${key}`;
    return `${key} ${operator === 'In' ? 'in' : 'notin'} (${values.join(',')})`;
  });
  return [...Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`), ...expressions].join(',');
}
