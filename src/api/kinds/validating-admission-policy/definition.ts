/** admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy and ValidatingAdmissionPolicyBinding. */
import type { ValidatingAdmissionPolicy } from '../../generated/types/admissionregistration-v1.ts';
import { column } from '../../table/column.ts';
import { bindingColumns, paramKindColumn } from '../admission-policy/params.ts';
import { defineKind, statusSubresource } from '../define.ts';
import { policyBindingStrategy, policyStrategy } from './strategy.ts';

const common = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  namespaced: false,
  categories: ['api-extensions'],
  needsResourceVersion: true,
} as const;

export const validatingAdmissionPolicyDefinition = defineKind({
  ...common,
  kind: 'ValidatingAdmissionPolicy',
  resource: 'validatingadmissionpolicies',
  subresources: [statusSubresource({ ...common, kind: 'ValidatingAdmissionPolicy' })],
  strategy: policyStrategy,
  columns: [
    column<ValidatingAdmissionPolicy>(
      'Validations',
      'The number of validations.',
      ({ spec }) => spec?.validations?.length ?? 0,
      { type: 'integer' },
    ),
    paramKindColumn,
  ],
});

export const validatingAdmissionPolicyBindingDefinition = defineKind({
  ...common,
  kind: 'ValidatingAdmissionPolicyBinding',
  resource: 'validatingadmissionpolicybindings',
  strategy: policyBindingStrategy,
  columns: bindingColumns,
});
