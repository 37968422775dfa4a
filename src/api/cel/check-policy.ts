/**
 * Type-checks the validations of a ValidatingAdmissionPolicy against the kinds that the policy matches. Problems become
 * status warnings and never reject the policy, because types may differ between versions.
 */

import type { celTypes } from '../../lib/cel/index.ts';
import type { KindRegistry } from '../definition.ts';
import type {
  ExpressionWarning,
  NamedRuleWithOperations,
  ValidatingAdmissionPolicySpec,
} from '../generated/types/admissionregistration-v1.ts';
import type { CustomResourceDefinition } from '../generated/types/apiextensions-v1.ts';
import type { SchemaSet } from '../schema/schema.ts';
import type { GroupVersionKind } from '../types.ts';
import {
  type AdmissionVariables,
  admissionEnvironment,
  compileAdmission,
  dynType,
  ExpressionError,
} from './admission.ts';
import { typeOfCustomKind } from './custom-type.ts';
import { typeOfDefinition } from './schema-type.ts';

/** The maximum number of group, version and resource combinations that are checked per rule. */
const maxKinds = 10;

interface CheckedKind {
  readonly name: string;
  readonly type: celTypes.CelType;
}

export function checkPolicy(
  spec: ValidatingAdmissionPolicySpec,
  registry: KindRegistry,
  schemas: SchemaSet,
  custom: readonly CustomResourceDefinition[] = [],
): ExpressionWarning[] {
  const kinds = kindsOf(spec.matchConstraints?.resourceRules ?? [], registry, schemas, custom);
  const paramsType = paramsTypeOf(spec, schemas, custom);
  const warnings: ExpressionWarning[] = [];
  const check = (fieldRef: string, expression: string) => {
    const told = kinds.flatMap((kind) => problem(spec, kind, paramsType, expression) ?? []);
    if (told.length > 0) warnings.push({ fieldRef, warning: told.join('\n') });
  };
  (spec.validations ?? []).forEach(({ expression, messageExpression }, index) => {
    check(`spec.validations[${index}].expression`, expression);
    if (messageExpression) check(`spec.validations[${index}].messageExpression`, messageExpression);
  });
  return warnings;
}

function problem(
  spec: ValidatingAdmissionPolicySpec,
  { name, type }: CheckedKind,
  paramsType: celTypes.CelType | undefined,
  expression: string,
): string | undefined {
  const variables = new Map<string, celTypes.CelType>();
  const params = spec.paramKind !== undefined;
  const options: AdmissionVariables = { object: type, params, paramsType, authorizer: true, variables };
  for (const variable of spec.variables ?? []) {
    variables.set(variable.name, typeOrDyn(variable.expression, options));
  }
  try {
    compileAdmission(expression, admissionEnvironment(options), undefined);
    return undefined;
  } catch (error) {
    if (error instanceof ExpressionError) return `${name}: ${error.message}\n`;
    throw error;
  }
}

function typeOrDyn(expression: string, options: AdmissionVariables): celTypes.CelType {
  try {
    return compileAdmission(expression, admissionEnvironment(options), undefined).resultType;
  } catch (error) {
    if (error instanceof ExpressionError) return dynType;
    throw error;
  }
}

/**
 * Returns the known kinds that the rules name without wildcards, sorted, and at most `maxKinds` per rule. Subresources
 * are skipped.
 */
function kindsOf(
  rules: readonly NamedRuleWithOperations[],
  registry: KindRegistry,
  schemas: SchemaSet,
  custom: readonly CustomResourceDefinition[],
): CheckedKind[] {
  const found = new Map<string, CheckedKind & { readonly kind: GroupVersionKind }>();
  for (const rule of rules) {
    const resources = named(rule.resources).filter((resource) => !resource.includes('/'));
    const wanted = named(rule.apiGroups).flatMap((group) =>
      named(rule.apiVersions).flatMap((version) => resources.map((resource) => ({ group, version, resource }))),
    );
    for (const resource of wanted.slice(0, maxKinds)) {
      const builtIn = registry.find(resource);
      const crd = custom.find(({ spec }) => spec.group === resource.group && spec.names.plural === resource.resource);
      const type = builtIn
        ? typeOfDefinition(schemas, builtIn.schema)
        : crd && typeOfCustomKind(schemas, crd, resource.version);
      if (!type) continue;
      const kind = { ...resource, kind: (builtIn ?? crd!.spec.names).kind };
      const name = `${kind.group}/${kind.version}, Kind=${kind.kind}`;
      found.set(name, { name, type, kind });
    }
  }
  const order = ({ kind }: { kind: GroupVersionKind }) => `${kind.group} ${kind.version} ${kind.kind}`;
  return [...found.values()].sort((a, b) => (order(a) < order(b) ? -1 : 1));
}

/** Returns the names sorted, or an empty list if there is a wildcard, because the types are then unknown. */
function named(list: readonly string[] | undefined): string[] {
  return list?.includes('*') || list?.includes('*/*') ? [] : [...(list ?? [])].sort();
}

function paramsTypeOf(
  { paramKind }: ValidatingAdmissionPolicySpec,
  schemas: SchemaSet,
  custom: readonly CustomResourceDefinition[],
): celTypes.CelType | undefined {
  const { apiVersion, kind } = paramKind ?? {};
  if (!apiVersion || !kind) return undefined;
  const definition = schemas.definitionOfKind(apiVersion, kind);
  if (definition !== undefined) return typeOfDefinition(schemas, definition);
  const [group, version = ''] = apiVersion.split('/');
  const crd = custom.find(({ spec }) => spec.group === group && spec.names.kind === kind);
  return crd && typeOfCustomKind(schemas, crd, version);
}
