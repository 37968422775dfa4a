/** Applies ValidatingAdmissionPolicies, whose CEL rules are evaluated in process. */
import type {
  ValidatingAdmissionPolicyBindingSpec,
  ValidatingAdmissionPolicySpec,
} from '../../../api/generated/types/admissionregistration-v1.ts';
import { ApiError, qualifiedResource, type StatusReason } from '../../../api/status.ts';
import { isExempt } from '../matching/rules.ts';
import { needsConversion, viewAs } from '../matching/versions.ts';
import { deriveFrom } from '../stored-objects.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';
import { type CompiledPolicy, compilePolicy } from './compile-policy.ts';
import { type Denial, evaluatePolicy } from './evaluate-policy.ts';
import { expressionInput } from './expression-input.ts';
import { type MatchedBinding, matchBindings, type PolicyOptions, PolicySet } from './policy-set.ts';

const policies = { group: 'admissionregistration.k8s.io', resource: 'validatingadmissionpolicies' };
const bindings = { group: 'admissionregistration.k8s.io', resource: 'validatingadmissionpolicybindings' };
const failureAnnotation = 'validation.policy.admission.k8s.io/validation_failure';
const maxAnnotationLength = 10 * 1024;

type Policies = PolicySet<ValidatingAdmissionPolicySpec, ValidatingAdmissionPolicyBindingSpec, CompiledPolicy>;
type Bound = ReturnType<Policies['for']>[number];

export function validatingPolicies(options: PolicyOptions): AdmissionPlugin {
  const { store, registry } = options;
  const set = deriveFrom(
    store,
    [policies, bindings],
    (found = [], bound = []): Policies => new PolicySet(found, bound, compilePolicy),
  );
  return {
    name: 'ValidatingAdmissionPolicy',
    handles: ({ definition }) => !isExempt(definition),
    treatsAlike: (request) => set.current.for(registry, request).length === 0,
    validate(request) {
      const concerned = set.current.for(registry, request);
      return concerned.length === 0 ? undefined : judge(options, concerned, request);
    },
  };
}

interface Refusal extends Denial {
  readonly policy: string;
  readonly binding: string | undefined;
}

async function judge(options: PolicyOptions, concerned: readonly Bound[], request: AdmissionRequest): Promise<void> {
  const refusals: Refusal[] = [];
  for (const bound of concerned) {
    const annotations = new Map<string, Set<string>>();
    for (const matched of matchBindings(options, bound, request)) {
      refusals.push(...(await judgeBinding(options, bound, matched, request, annotations)));
    }
    for (const [key, values] of annotations) request.annotate?.(`${bound.name}/${key}`, [...values].join(', '));
  }
  const [first] = refusals;
  if (first) throw refusalError(request, first);
}

async function judgeBinding(
  options: PolicyOptions,
  { name: policy, compiled }: Bound,
  { name: binding, spec, as, params }: MatchedBinding<ValidatingAdmissionPolicyBindingSpec>,
  request: AdmissionRequest,
  annotations: Map<string, Set<string>>,
): Promise<Refusal[]> {
  if (params instanceof Error) {
    if (compiled.failurePolicy === 'Ignore') return [];
    const message = `failed to configure binding: ${params.message}`;
    return [{ index: 0, message, reason: undefined, policy, binding }];
  }
  const refusals: Refusal[] = [];
  const view = needsConversion(request, as) ? await viewAs(request, as) : undefined;
  for (const param of params) {
    const verdict = await evaluatePolicy(compiled, expressionInput(options, request, as, param, view));
    for (const denial of verdict.denials) {
      refusals.push(...act(request, { ...denial, policy, binding }, spec.validationActions ?? []));
    }
    for (const message of verdict.failures) refusals.push({ index: 0, message, reason: undefined, policy, binding });
    for (const { key, value } of verdict.auditAnnotations) {
      annotations.set(key, (annotations.get(key) ?? new Set()).add(value.slice(0, maxAnnotationLength)));
    }
  }
  return refusals;
}

/** Performs the Warn and Audit actions at once, and returns the refusal if the actions include Deny. */
function act(request: AdmissionRequest, refusal: Refusal, actions: readonly string[]): Refusal[] {
  const { index: expressionIndex, message, policy, binding } = refusal;
  if (actions.includes('Warn')) {
    request.warn?.(`Validation failed for ValidatingAdmissionPolicy '${policy}' with binding '${binding}': ${message}`);
  }
  if (actions.includes('Audit')) {
    const told = [{ message, policy, binding, expressionIndex, validationActions: actions }];
    request.annotate?.(failureAnnotation, JSON.stringify(told));
  }
  return actions.includes('Deny') ? [refusal] : [];
}

function refusalError({ definition, name }: AdmissionRequest, refusal: Refusal): ApiError {
  const { policy, binding, reason = 'Invalid' } = refusal;
  const through = binding === undefined ? '' : ` with binding '${binding}'`;
  const message = `ValidatingAdmissionPolicy '${policy}'${through} denied request: ${refusal.message}`;
  const subject = name === '' ? qualifiedResource(definition) : `${qualifiedResource(definition)} "${name}"`;
  return new ApiError(reason as StatusReason, `${subject} is forbidden: ${message}`, {
    ...(name !== '' && { name }),
    ...(definition.group !== '' && { group: definition.group }),
    kind: definition.resource,
    causes: [{ message }],
  });
}
