/** Validation of MutatingAdmissionPolicies and their bindings. */
import type { CelEnvironment } from '../../../lib/cel/index.ts';
import { admissionEnvironment } from '../../cel/admission.ts';
import { mutationResults, patchTypes } from '../../cel/mutation.ts';
import type { FieldError } from '../../definition.ts';
import type {
  MatchResources,
  MutatingAdmissionPolicy,
  MutatingAdmissionPolicyBinding,
  Mutation,
} from '../../generated/types/admissionregistration-v1beta1.ts';
import { fieldInvalid, fieldRequired } from '../../meta/field-error.ts';
import { dns1123Subdomain } from '../../meta/names.ts';
import { validateMatchConstraints, validateMatchResources } from '../admission-policy/match-resources.ts';
import { validateParamKind, validateParamRef } from '../admission-policy/params.ts';
import { checkVariables } from '../admission-policy/variables.ts';
import { each, oneOf, requiredName, requiredOneOf } from '../checks.ts';
import { validateExpression } from '../expressions.ts';
import { validateMatchConditions } from '../webhook-configuration/validate.ts';

/** DELETE is excluded, because it has no object to mutate. */
const operations = ['*', 'CONNECT', 'CREATE', 'UPDATE'];
const reinvocationPolicies = ['IfNeeded', 'Never'];

export function validatePolicy({ spec = {} }: MutatingAdmissionPolicy): FieldError[] {
  const { mutations = [], paramKind, matchConstraints } = spec;
  const params = paramKind !== undefined;
  const variables = checkVariables(spec.variables, 'spec.variables', params);
  const environment = admissionEnvironment({
    params,
    authorizer: true,
    variables: variables.types,
    structs: patchTypes,
  });
  return [
    ...oneOf('spec.failurePolicy', spec.failurePolicy, ['Fail', 'Ignore']),
    ...validateParamKind(paramKind, 'spec.paramKind'),
    ...validateMatchConstraints(matchConstraints, 'spec.matchConstraints'),
    ...validateOperations(matchConstraints, 'spec.matchConstraints'),
    ...validateMatchConditions(spec.matchConditions, 'spec.matchConditions', params),
    ...variables.errors,
    ...(mutations.length === 0 ? [fieldRequired('spec.mutations', 'mutations must contain at least one item')] : []),
    ...each('spec.mutations', mutations, (mutation, field) => validateMutation(mutation, field, environment)),
    ...requiredOneOf('spec.reinvocationPolicy', spec.reinvocationPolicy, reinvocationPolicies),
  ];
}

function validateOperations(match: MatchResources | undefined, field: string): FieldError[] {
  const named = (match?.resourceRules ?? []).flatMap((rule) => rule.operations ?? []);
  return named.flatMap((operation) => oneOf(`${field}.resourceRules.operations`, operation, operations));
}

/** Maps each patchType to the field that holds its expression. */
const expressionFields = { ApplyConfiguration: 'applyConfiguration', JSONPatch: 'jsonPatch' } as const;

function validateMutation(mutation: Mutation, field: string, environment: CelEnvironment): FieldError[] {
  const errors = requiredOneOf(`${field}.patchType`, mutation.patchType, Object.keys(expressionFields));
  if (errors.length > 0) return errors;
  for (const [patchType, name] of Object.entries(expressionFields)) {
    const here = `${field}.${name}`;
    const given = mutation[name];
    if (patchType !== mutation.patchType) {
      const detail = `must not be specified when patchType is ${mutation.patchType}`;
      if (given) errors.push(fieldInvalid(here, `{${name}}`, detail));
    } else if (!given) {
      errors.push(fieldRequired(here, `must be specified when patchType is ${patchType}`));
    } else {
      const expression = given.expression?.trim();
      if (!expression) errors.push(fieldRequired(`${here}.expression`));
      const returns = [mutationResults.get(patchType)!];
      errors.push(...validateExpression(`${here}.expression`, expression, environment, returns));
    }
  }
  return errors;
}

export function validateBinding({ spec = {} }: MutatingAdmissionPolicyBinding): FieldError[] {
  const { policyName, paramRef, matchResources } = spec;
  return [
    ...requiredName('spec.policyName', policyName, dns1123Subdomain),
    ...validateParamRef(paramRef, 'spec.paramRef'),
    ...validateMatchResources(matchResources, 'spec.matchResources'),
    ...validateOperations(matchResources, 'spec.matchResources'),
  ];
}
