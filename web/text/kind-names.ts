/** The display names of kinds, and their sections in the menu. */
import type { Kind } from '../api/kinds.ts';

/** Splits a camel-case name into words: `MemoryPressure` becomes `Memory pressure`. */
export function words(name: string): string {
  const text = name.replace(/([a-z])(?=[A-Z])|([A-Z])(?=[A-Z][a-z])/g, '$& ');
  // Abbreviations keep their capitals.
  return text.replace(/ ([A-Z])(?=[a-z])/g, (_, letter: string) => ` ${letter.toLowerCase()}`);
}

export function plural(kind: string): string {
  if (/[^su]s$/.test(kind)) return kind;
  if (/[^aeiou]y$/.test(kind)) return `${kind.slice(0, -1)}ies`;
  return /(s|x|ch|sh)$/.test(kind) ? `${kind}es` : `${kind}s`;
}

/** Formats a count with its noun: `1 pod`, `2 pods`. */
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

/** Kinds that the menu omits because they serve the same objects as another kind. */
const duplicateKinds = new Set(['events.events.k8s.io']);

export interface Section {
  readonly title: string;
  readonly kinds: readonly Kind[];
}

/** Returns the menu sections: common kinds, then custom resources, then all others. Empty sections are omitted. */
export function sectionsOf(kinds: readonly Kind[]): Section[] {
  const placed = new Set([...Object.values(sections).flat(), ...duplicateKinds]);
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
