/**
 * The definition of apiextensions.k8s.io/v1 CustomResourceDefinition. See `src/api/custom-resources` for the kinds that
 * it declares.
 */

import { defineKind, statusSubresource } from '../define.ts';
import { customResourceDefinitionColumns } from './columns.ts';
import { customResourceDefinitionStrategy } from './strategy.ts';

const kind = { group: 'apiextensions.k8s.io', version: 'v1', kind: 'CustomResourceDefinition' } as const;

export const customResourceDefinitionDefinition = defineKind({
  ...kind,
  resource: 'customresourcedefinitions',
  namespaced: false,
  shortNames: ['crd', 'crds'],
  categories: ['api-extensions'],
  schema: 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.CustomResourceDefinition',
  subresources: [statusSubresource(kind)],
  allColumns: customResourceDefinitionColumns,
  strategy: customResourceDefinitionStrategy,
});
