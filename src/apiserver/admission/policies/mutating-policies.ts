/**
 * Applies MutatingAdmissionPolicies, whose CEL mutations run in process. Policies run in name order, and each mutation
 * sees the result of the earlier ones. Reinvocation follows the same rules as for webhooks.
 */
import { ApiError, reasonCodes, type StatusReason } from '../../../api/status.ts';
import { forbidden } from '../../errors.ts';
import { isExempt } from '../matching/rules.ts';
import { Reinvocations, type Round } from '../reinvocation.ts';
import { deriveFrom } from '../stored-objects.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';
import { isActive } from '../upgrade/inactive-bindings.ts';
import { compileMutations } from './compile-mutations.ts';
import { costBudget } from './evaluator.ts';
import {
  type Invocation,
  invoke,
  type MutatingPolicies,
  type MutatingPolicy,
  type MutatingPolicyOptions,
} from './invoke-mutations.ts';
import { matchBindings, PolicySet } from './policy-set.ts';

const policies = { group: 'admissionregistration.k8s.io', resource: 'mutatingadmissionpolicies' };
const bindings = { group: 'admissionregistration.k8s.io', resource: 'mutatingadmissionpolicybindings' };

export function mutatingPolicies(options: MutatingPolicyOptions, isOn = () => true): AdmissionPlugin {
  const { store, registry } = options;
  const set = deriveFrom(
    store,
    [policies, bindings],
    (found = [], bound = []): MutatingPolicies => new PolicySet(found, bound.filter(isActive), compileMutations),
  );
  const reinvocations = new Reinvocations();
  return {
    name: 'MutatingAdmissionPolicy',
    handles: ({ definition, operation }) => operation !== 'DELETE' && !isExempt(definition),
    treatsAlike: (request) => set.current.for(registry, request).length === 0,
    mutate(request) {
      const concerned = set.current.for(registry, request);
      if (concerned.length === 0 || !isOn()) return undefined;
      return dispatch(options, concerned, request, reinvocations.enter(request));
    },
  };
}

interface Failure {
  readonly message: string;
  readonly reason: StatusReason;
}

async function dispatch(
  options: MutatingPolicyOptions,
  concerned: readonly MutatingPolicy[],
  request: AdmissionRequest,
  round: Round,
): Promise<void> {
  const failures: Failure[] = [];
  const fail = (policy: MutatingPolicy, binding: string, why: string, reason: StatusReason) => {
    const message = `policy '${policy.name}' with binding '${binding}' denied request: ${why}`;
    if (policy.spec.failurePolicy !== 'Ignore') failures.push({ message, reason });
  };
  // Bindings are matched against the incoming object, before any of these policies mutates it.
  const invocations = concerned.flatMap((policy) =>
    matchBindings(options, policy, request).flatMap(({ name: binding, as, params }): Invocation[] => {
      if (!(params instanceof Error))
        return params.map((param) => ({ policy, binding, as, param, budget: costBudget }));
      fail(policy, binding, `failed to configure binding: ${params.message}`, 'Forbidden');
      return [];
    }),
  );
  for (const invocation of invocations) {
    const { policy, binding } = invocation;
    for (const why of await invoke(options, invocation, request, round)) fail(policy, binding, why, 'Invalid');
  }
  round.leave();
  if (failures.length > 0) throw refusal(request, failures);
}

/** As in Kubernetes, the error has code 403 and the message and reason of the first failure. */
function refusal({ definition, name }: AdmissionRequest, failures: readonly Failure[]): ApiError {
  const [{ message, reason }] = failures as [Failure];
  const causes = failures.map(({ message }) => ({ message }));
  const details = { ...forbidden(definition, name, message).details, causes };
  const status = new ApiError(reason, message, details).toStatus();
  return new ApiError(reason, message, details, { verbatim: { ...status, code: reasonCodes.Forbidden } });
}
