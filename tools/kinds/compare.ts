/** Describes the differences between two releases, as Markdown. It has no side effects. */
import { type Gate, isStable, type Resource } from './read-resources.ts';
import type { Schema, Schemas } from './read-schemas.ts';

export interface Facts {
  readonly version: string;
  readonly resources: readonly Resource[];
  readonly schemas: Schemas;
  readonly gates: Readonly<Record<string, Gate>>;
}

/** Maps each entry's name to its properties as strings. Two entries are equal if all their properties are. */
type Listing = Map<string, Record<string, string>>;

export function compareReleases(from: Facts, to: Facts): string {
  const shared = (name: string) => name in from.schemas && name in to.schemas;
  const sections: [string, (facts: Facts) => Listing][] = [
    ['Group versions', ({ resources }) => new Map(resources.map(({ groupVersion }) => [groupVersion, {}]))],
    ['Resources served by default', ({ resources }) => listResources(resources.filter(isStable))],
    ['Alpha and beta resources', ({ resources }) => listResources(resources.filter((one) => !isStable(one)))],
    ['Types', ({ schemas }) => new Map(Object.keys(schemas).map((name) => [shortName(name), {}]))],
    ['Fields of existing types', ({ schemas }) => listFields(schemas, shared)],
    ['Feature gates', ({ gates }) => listGates(gates)],
  ];
  const texts = sections.map(([title, list]) => `## ${title}\n\n${compare(list(from), list(to))}`);
  return `# Kubernetes ${from.version} to ${to.version}\n\n${texts.join('\n\n')}\n`;
}

function compare(before: Listing, after: Listing): string {
  const only = (these: Listing, others: Listing) =>
    [...these].filter(([name]) => !others.has(name)).map(([name, properties]) => line(name, describe(properties)));
  const changed = [...after].flatMap(([name, now]) => {
    const was = before.get(name);
    if (!was) return [];
    const keys = Object.keys({ ...was, ...now }).filter((key) => was[key] !== now[key]);
    const changes = keys.map((key) => `${key} ${was[key] ?? 'unset'} → ${now[key] ?? 'unset'}`);
    return changes.length > 0 ? [line(name, changes)] : [];
  });
  const groups = Object.entries({ New: only(after, before), Changed: changed, Gone: only(before, after) })
    .filter(([, lines]) => lines.length > 0)
    .map(([title, lines]) => `### ${title} (${lines.length})\n\n${lines.sort().join('\n')}`);
  return groups.join('\n\n') || 'No changes.';
}

function describe(properties: Record<string, string>): string[] {
  return Object.entries(properties).map(([key, value]) => `${key} ${value}`);
}

function line(name: string, details: readonly string[]): string {
  return `- \`${name}\`${details.length > 0 ? `: ${details.join('; ')}` : ''}`;
}

function listResources(resources: readonly Resource[]): Listing {
  return new Map(
    resources.map(({ groupVersion, name, kind, namespaced, verbs, shortNames, categories }) => [
      `${groupVersion} ${name}`,
      {
        kind,
        scope: namespaced ? 'namespace' : 'cluster',
        verbs: verbs.join(','),
        ...(shortNames && { 'short names': shortNames.join(',') }),
        ...(categories && { categories: categories.join(',') }),
      },
    ]),
  );
}

function listFields(schemas: Schemas, isListed: (definition: string) => boolean): Listing {
  const fields: Listing = new Map();
  for (const [definition, { properties = {}, required = [] }] of Object.entries(schemas)) {
    if (!isListed(definition)) continue;
    for (const [name, schema] of Object.entries(properties)) {
      const values = (schema.items ?? schema.additionalProperties ?? schema).enum;
      const markers = Object.entries(schema).filter(([key]) => key === 'default' || key.startsWith('x-kubernetes-'));
      fields.set(`${shortName(definition)}.${name}`, {
        type: typeName(schema),
        ...(required.includes(name) && { required: 'yes' }),
        ...(values && { values: values.join(',') }),
        ...Object.fromEntries(markers.map(([key, value]) => [key.replace('x-kubernetes-', ''), JSON.stringify(value)])),
      });
    }
  }
  return fields;
}

function listGates(gates: Facts['gates']): Listing {
  return new Map(
    Object.entries(gates).map(([name, gate]) => [
      name,
      { stage: gate.preRelease, default: `${gate.default ? 'on' : 'off'}${gate.lockToDefault ? ' (locked)' : ''}` },
    ]),
  );
}

function typeName(schema: Schema): string {
  if (schema.$ref) return shortName(schema.$ref);
  if (schema.items) return `[]${typeName(schema.items)}`;
  if (schema.additionalProperties) return `map[string]${typeName(schema.additionalProperties)}`;
  return schema.format ?? schema.type ?? 'any';
}

/** `io.k8s.api.core.v1.Pod` becomes `core.v1.Pod`. */
function shortName(definition: string): string {
  return definition.split('.').slice(-3).join('.');
}
