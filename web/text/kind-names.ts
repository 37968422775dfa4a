/** How kinds are called, and where they stand in the menu. */
import type { Kind } from '../api/kinds.ts';

/** `MemoryPressure`: `Memory pressure`. */
export function words(name: string): string {
  const text = name.replace(/([a-z])(?=[A-Z])|([A-Z])(?=[A-Z][a-z])/g, '$& ');
  // Abbreviations stay as they are.
  return text.replace(/ ([A-Z])(?=[a-z])/g, (_, letter: string) => ` ${letter.toLowerCase()}`);
}

export function plural(kind: string): string {
  if (/[^su]s$/.test(kind)) return kind;
  if (/[^aeiou]y$/.test(kind)) return `${kind.slice(0, -1)}ies`;
  return /(s|x|ch|sh)$/.test(kind) ? `${kind}es` : `${kind}s`;
}

/** `1 pod`, `2 pods`. */
export function countOf(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${count === 1 ? noun : plural(noun)}`;
}

const sections: Readonly<Record<string, readonly string[]>> = {
  Workloads: [
    'pods',
    'deployments.apps',
    'statefulsets.apps',
    'daemonsets.apps',
    'jobs.batch',
    'cronjobs.batch',
    'horizontalpodautoscalers.autoscaling',
  ],
  Network: ['services', 'ingresses.networking.k8s.io', 'networkpolicies.networking.k8s.io'],
  Configuration: ['configmaps', 'secrets'],
  Storage: ['persistentvolumeclaims', 'persistentvolumes', 'storageclasses.storage.k8s.io'],
  Cluster: ['nodes', 'namespaces', 'events'],
};

/** The same objects under a second name. */
const doubles = new Set(['events.events.k8s.io']);

export interface Section {
  readonly title: string;
  readonly kinds: readonly Kind[];
}

/** The usual ones first, then custom resources, then all others. Sections without a kind are left out. */
export function sectionsOf(kinds: readonly Kind[]): Section[] {
  const placed = new Set([...Object.values(sections).flat(), ...doubles]);
  const rest = kinds.filter(({ id }) => !placed.has(id)).sort((a, b) => (a.kind < b.kind ? -1 : 1));
  const isCustom = ({ group }: Kind) => group.includes('.') && !group.endsWith('.k8s.io');
  const all = [
    ...Object.entries(sections).map(([title, ids]) => ({
      title,
      kinds: ids.flatMap((id) => kinds.find((kind) => kind.id === id) ?? []),
    })),
    { title: 'Custom resources', kinds: rest.filter(isCustom) },
    { title: 'More', kinds: rest.filter((kind) => !isCustom(kind)) },
  ];
  return all.filter((section) => section.kinds.length > 0);
}
