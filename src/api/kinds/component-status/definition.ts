/** core/v1 ComponentStatus. It is deprecated since 1.19, but clients still request it. The API server computes it. */
import type { ComponentStatus } from '../../generated/types/core-v1.ts';
import { column, nameColumn } from '../../table/column.ts';
import { defineKind } from '../define.ts';

export const componentStatusDefinition = defineKind({
  group: '',
  version: 'v1',
  kind: 'ComponentStatus',
  resource: 'componentstatuses',
  namespaced: false,
  shortNames: ['cs'],
  verbs: ['get', 'list'],
  deprecation: 'v1 ComponentStatus is deprecated in v1.19+',
  allColumns: [
    nameColumn,
    column<ComponentStatus>('Status', 'Whether the component is healthy.', (component) => {
      const status = healthy(component)?.status;
      return status === undefined ? 'Unknown' : status === 'True' ? 'Healthy' : 'Unhealthy';
    }),
    column<ComponentStatus>(
      'Message',
      'The message of the health check.',
      (component) => healthy(component)?.message ?? '',
    ),
    column<ComponentStatus>('Error', 'The error of the health check.', (component) => healthy(component)?.error ?? ''),
  ],
});

function healthy({ conditions }: ComponentStatus) {
  return conditions?.find(({ type }) => type === 'Healthy');
}
