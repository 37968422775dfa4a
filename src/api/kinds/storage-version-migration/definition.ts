/**
 * storagemigration.k8s.io/v1 StorageVersionMigration: a request to rewrite all objects of a resource in its storage
 * version.
 */
import type { FieldError } from '../../definition.ts';
import type { StorageVersionMigration as Migration } from '../../generated/types/storagemigration-v1.ts';
import { isConditionTrue, validateConditions } from '../../meta/conditions.ts';
import { fieldInvalid, fieldWrong } from '../../meta/field-error.ts';
import { dns1035Label, dns1123Subdomain } from '../../meta/names.ts';
import { column, nameColumn } from '../../table/column.ts';
import { immutable, matches, requiredName } from '../checks.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { changeOnlyStatus, keepStatus, typedStrategy } from '../strategy.ts';

const kind = { group: 'storagemigration.k8s.io', version: 'v1', kind: 'StorageVersionMigration' } as const;
const states: readonly string[] = ['Running', 'Failed', 'Succeeded'];

export const storageVersionMigrationDefinition = defineKind({
  ...kind,
  resource: 'storageversionmigrations',
  namespaced: false,
  needsResourceVersion: true,
  subresources: [statusSubresource(kind)],
  allColumns: [
    nameColumn,
    column<Migration>('Resource', 'The resource to migrate.', ({ spec }) =>
      [spec?.resource?.resource, spec?.resource?.group].filter(Boolean).join('.'),
    ),
    column<Migration>(
      'Status',
      'The state of the migration.',
      ({ status }) =>
        status?.conditions?.findLast((one) => one.status === 'True' && states.includes(one.type))?.type ?? 'Unknown',
    ),
  ],
  strategy: typedStrategy<Migration>({
    prepareForCreate(migration) {
      migration.status = {};
    },
    prepareForUpdate: keepStatus,
    prepareForStatusUpdate: changeOnlyStatus,
    validate: ({ spec }) => [
      ...requiredName('spec.resource.resource', spec?.resource?.resource, dns1035Label),
      ...matches('spec.resource.group', spec?.resource?.group, dns1123Subdomain),
    ],
    validateUpdate: ({ spec }, old) => immutable('spec', spec, old.spec),
    validateStatusUpdate: validateStatus,
  }),
});

function validateStatus({ status = {} }: Migration, { status: before = {} }: Migration): FieldError[] {
  const { conditions, resourceVersion } = status;
  const errors = validateConditions(conditions, 'status.conditions');
  if (resourceVersion && !/^[1-9]\d*$/.test(resourceVersion)) {
    errors.push(fieldInvalid('status.resourceVersion', resourceVersion, 'resource version is not well formed'));
  }
  if (before.resourceVersion) {
    errors.push(...immutable('status.resourceVersion', resourceVersion, before.resourceVersion));
  }
  if (isConditionTrue(conditions, 'Succeeded') && isConditionTrue(conditions, 'Failed')) {
    errors.push(fieldWrong('status.conditions', 'Both success and failed conditions cannot be true at the same time'));
  }
  for (const type of ['Succeeded', 'Failed']) {
    if (!isConditionTrue(before.conditions, type) || isConditionTrue(conditions, type)) continue;
    errors.push(fieldWrong('status.conditions', `${type} condition cannot be set to false once it is true`));
  }
  return errors;
}
