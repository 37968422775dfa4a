/** Runs the mutations of one MutatingAdmissionPolicy in order, for one binding and one parameter. */
import type { ResourceDefinition } from '../../../api/definition.ts';
import type {
  MutatingAdmissionPolicyBindingSpec,
  MutatingAdmissionPolicySpec,
} from '../../../api/generated/types/admissionregistration-v1beta1.ts';
import { type FieldType, fieldTypeOfDefinition } from '../../../api/managed-fields/index.ts';
import type { SchemaSet } from '../../../api/schema/schema.ts';
import { ApiError } from '../../../api/status.ts';
import { apiVersionOf, type KubernetesObject } from '../../../api/types.ts';
import { CelBudgetError } from '../../../lib/cel/index.ts';
import { fieldTypeFor } from '../../managed-fields.ts';
import { decodeChanged, putBack } from '../changed-object.ts';
import { ConditionError } from '../matching/conditions.ts';
import { type ExpressionInput, withVariables } from '../matching/expressions.ts';
import { viewAs } from '../matching/versions.ts';
import type { Round } from '../reinvocation.ts';
import type { AdmissionRequest } from '../types.ts';
import { applyMutation, MutationError } from './apply-mutation.ts';
import type { CompiledMutation, CompiledMutations } from './compile-mutations.ts';
import { Evaluator } from './evaluator.ts';
import { expressionInput } from './expression-input.ts';
import type { PolicyOptions, PolicySet } from './policy-set.ts';

export interface MutatingPolicyOptions extends PolicyOptions {
  readonly schemas: SchemaSet;
}

export type MutatingPolicies = PolicySet<
  MutatingAdmissionPolicySpec,
  MutatingAdmissionPolicyBindingSpec,
  CompiledMutations
>;
export type MutatingPolicy = ReturnType<MutatingPolicies['for']>[number];

export interface Invocation {
  readonly policy: MutatingPolicy;
  readonly binding: string;
  /** The API version in which the policy sees the object. */
  readonly as: ResourceDefinition;
  readonly param: KubernetesObject | null;
  /** The remaining cost budget for the mutations. */
  budget: number;
}

/**
 * Applies the mutations if the match conditions hold and the invocation is due in this round. Returns the errors of
 * conditions and mutations that could not be evaluated or applied. Successful mutations take effect even if others
 * fail.
 */
export async function invoke(
  options: MutatingPolicyOptions,
  invocation: Invocation,
  request: AdmissionRequest,
  round: Round,
): Promise<string[]> {
  const { policy, binding, param } = invocation;
  const { conditions, mutations } = policy.compiled;
  const { name, namespace } = param?.metadata ?? {};
  const id = JSON.stringify([policy.name, binding, namespace, name]);
  const problems: string[] = [];
  let changed = false;
  try {
    if (conditions && !(await conditions.match(await inputOf(options, invocation, request)))) return [];
    if (!round.isDue(id)) return [];
    for (const mutation of mutations) {
      try {
        if (await mutate(options, invocation, mutation, request)) changed = true;
      } catch (error) {
        if (!(error instanceof MutationError)) throw error;
        problems.push(error.message);
      }
    }
  } catch (error) {
    if (!(error instanceof ConditionError || error instanceof CelBudgetError)) throw error;
    problems.push(error.message);
  }
  round.asked(id, { changed, wantsMore: policy.spec.reinvocationPolicy === 'IfNeeded' });
  return problems;
}

/** Builds the input from the current object, including earlier mutations. */
async function inputOf(
  options: MutatingPolicyOptions,
  { as, param }: Invocation,
  request: AdmissionRequest,
): Promise<ExpressionInput> {
  return expressionInput(options, request, as, param, await viewAs(request, as));
}

/**
 * Returns whether the mutation changed the object.
 *
 * @throws MutationError
 * @throws CelBudgetError if the budget is exhausted
 */
async function mutate(
  options: MutatingPolicyOptions,
  invocation: Invocation,
  { patchType, compiled }: CompiledMutation,
  request: AdmissionRequest,
): Promise<boolean> {
  const { policy, as } = invocation;
  const { schemas } = options;
  const type = typeOf(schemas, request, as);
  const input = await inputOf(options, invocation, request);
  const object = input.view?.object;
  if (!object) return false;
  const result = await withVariables(input, (variables) => {
    const evaluator = new Evaluator(policy.compiled.variables, variables, invocation.budget);
    const result = evaluator.try(compiled);
    invocation.budget = evaluator.left;
    return result;
  });
  if ('error' in result) throw new MutationError(result.error);
  const value = applyMutation(patchType, result.value, object, type);
  return putBack(request, as, decoded(schemas, request, as, value));
}

/**
 * Returns the object's field type. For a subresource with its own body, such as a Scale, the type is looked up by the
 * body's kind.
 *
 * @throws ApiError ServiceUnavailable if that kind has no schema
 */
function typeOf(schemas: SchemaSet, { kind }: AdmissionRequest, as: ResourceDefinition): FieldType {
  if (!kind) return fieldTypeFor({ schemas }, as);
  const definition = schemas.definitionOfKind(apiVersionOf(kind), kind.kind);
  if (definition !== undefined) return fieldTypeOfDefinition(schemas, definition);
  const shown = `${kind.group}/${kind.version}, Kind=${kind.kind}`;
  throw new ApiError(
    'ServiceUnavailable',
    `Resource kind ${shown} not found. There can be a delay between when CustomResourceDefinitions are created and when they are available.`,
  );
}

function decoded(
  schemas: SchemaSet,
  request: AdmissionRequest,
  as: ResourceDefinition,
  value: unknown,
): KubernetesObject {
  try {
    // Unknown fields of custom resources are pruned on storage, so they are not an error here.
    return decodeChanged(schemas, request, as, value, as.custom ? 'Ignore' : 'Strict');
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    throw new MutationError(error.message, { cause: error });
  }
}
