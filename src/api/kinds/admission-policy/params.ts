/** Validation and columns for the paramKind of admission policies and the paramRef of their bindings. */
import type { FieldError } from '../../definition.ts';
import type { ParamKind, ParamRef } from '../../generated/types/admissionregistration-v1.ts';
import { fieldForbidden, fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { validateLabelSelector } from '../../meta/label-selector.ts';
import { dns1035Label, dns1123Subdomain, validPathSegment } from '../../meta/names.ts';
import { column } from '../../table/column.ts';
import { formatSelector, unset } from '../../table/format.ts';
import { matches, oneOf, required } from '../checks.ts';

export function validateParamKind(paramKind: ParamKind | undefined, field: string): FieldError[] {
  if (!paramKind) return [];
  const { apiVersion, kind } = paramKind;
  const wrongKind = kind && dns1035Label(kind.toLowerCase());
  const detail = `may have mixed case, but should otherwise match: ${wrongKind}`;
  return [
    ...(apiVersion ? validateApiVersion(apiVersion, `${field}.apiVersion`) : required(`${field}.apiVersion`, '')),
    ...(wrongKind ? [fieldInvalid(`${field}.kind`, kind, detail)] : required(`${field}.kind`, kind)),
  ];
}

function validateApiVersion(apiVersion: string, field: string): FieldError[] {
  const parts = apiVersion.split('/');
  const [version = '', group] = parts.reverse();
  if (parts.length > 2) return [fieldInvalid(field, apiVersion, `unexpected GroupVersion string: ${apiVersion}`)];
  return [
    ...matches(field, group, dns1123Subdomain),
    ...(version
      ? matches(field, version, dns1035Label)
      : [fieldInvalid(field, apiVersion, 'version must be specified')]),
  ];
}

export function validateParamRef(paramRef: ParamRef | undefined, field: string): FieldError[] {
  if (!paramRef) return [];
  const { name, selector, parameterNotFoundAction: action } = paramRef;
  const exclusive = (one: string) =>
    name && selector ? [fieldForbidden(`${field}.${one}`, 'name and selector are mutually exclusive')] : [];
  return [
    ...matches(`${field}.name`, name, validPathSegment),
    ...exclusive('name'),
    ...(selector ? validateLabelSelector(selector, `${field}.selector`) : []),
    ...exclusive('selector'),
    ...(name || selector ? [] : [fieldRequired(field, 'one of name or selector must be specified')]),
    ...required(`${field}.parameterNotFoundAction`, action),
    ...(action ? oneOf(`${field}.parameterNotFoundAction`, action, ['Deny', 'Allow'], 'listed') : []),
  ];
}

export const paramKindColumn = column<{ spec?: { paramKind?: ParamKind | undefined } | undefined }>(
  'ParamKind',
  "The kind of the policy's parameters.",
  ({ spec }) => (spec?.paramKind ? `${spec.paramKind.apiVersion}/${spec.paramKind.kind}` : unset),
);

interface Binding {
  readonly spec?: { readonly policyName?: string | undefined; readonly paramRef?: ParamRef | undefined } | undefined;
}

export const bindingColumns = [
  column<Binding>('PolicyName', 'The policy that this binding applies.', ({ spec }) => spec?.policyName ?? ''),
  column<Binding>('ParamRef', 'The parameters passed to the policy.', ({ spec }) => {
    const { name, namespace, selector } = spec?.paramRef ?? {};
    if (name) return `${namespace || '*'}/${name}`;
    return selector ? formatSelector(selector) : unset;
  }),
];
