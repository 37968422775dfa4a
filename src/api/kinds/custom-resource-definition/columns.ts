/** The columns of `kubectl get customresourcedefinitions`. */
import type { CustomResourceDefinition } from '../../generated/types/apiextensions-v1.ts';
import { column, createdAtColumn, nameColumn } from '../../table/column.ts';

const text = column<CustomResourceDefinition>;
const wide = { priority: 1 };

export const customResourceDefinitionColumns = [
  nameColumn,
  text('Scope', 'The scope of the resource: Cluster or Namespaced.', ({ spec }) => spec?.scope ?? ''),
  text('Versions', 'The served versions.', ({ spec }) =>
    (spec?.versions ?? [])
      .filter(({ served }) => served)
      .map(({ name, storage }) => (storage ? `${name}(storage)` : name))
      .sort()
      .join(','),
  ),
  { ...createdAtColumn, type: 'date' } as const,
  text('Group', 'The API group.', ({ spec }) => spec?.group ?? '', wide),
  text('Kind', 'The kind of the custom resource.', ({ spec }) => spec?.names?.kind ?? '', wide),
  text('ShortNames', 'Short names of the resource.', ({ spec }) => (spec?.names?.shortNames ?? []).join(','), wide),
  text(
    'Established',
    'Whether the resource is served.',
    ({ status }) => status?.conditions?.some((one) => one.type === 'Established' && one.status === 'True') ?? false,
    { ...wide, type: 'boolean' },
  ),
];
