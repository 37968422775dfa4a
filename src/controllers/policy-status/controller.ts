/** Type-checks the expressions of ValidatingAdmissionPolicies and reports warnings in their status. */

import { checkPolicy } from '../../api/cel/check-policy.ts';
import type { ValidatingAdmissionPolicy } from '../../api/generated/types/admissionregistration-v1.ts';
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import { createKindRegistry } from '../../api/registry.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { customResourceDefinitions } from '../shared/custom-resources.ts';

const workers = 2;
const policies = {
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  resource: 'validatingadmissionpolicies',
} as const;

export function policyStatusController(context: ControllerContext): Runnable {
  const kind = { resource: policies, kind: 'ValidatingAdmissionPolicy' };
  const loop = new ControlLoop<ValidatingAdmissionPolicy>(context, kind);
  const definitions = loop.watches<CustomResourceDefinition>(customResourceDefinitions, ({ object }) =>
    loop.objects.list().filter((policy) => namesGroup(policy, object.spec.group)),
  );
  const concerns = ({ status, metadata }: ValidatingAdmissionPolicy) =>
    status?.observedGeneration !== metadata?.generation;

  return loop.runs(
    workers,
    async (policy) => {
      const custom = definitions.list();
      const expressionWarnings = checkPolicy(policy.spec ?? {}, createKindRegistry(), builtInSchemas(), custom);
      const typeChecking = expressionWarnings.length > 0 ? { expressionWarnings } : {};
      const observedGeneration = policy.metadata?.generation;
      await loop.writeStatus(policy, { ...policy.status, observedGeneration, typeChecking });
      return undefined;
    },
    { concerns },
  );
}

function namesGroup({ spec }: ValidatingAdmissionPolicy, group: string): boolean {
  if (spec?.paramKind?.apiVersion?.startsWith(`${group}/`)) return true;
  return spec?.matchConstraints?.resourceRules?.some(({ apiGroups }) => apiGroups?.includes(group)) ?? false;
}

/** @deprecated Use {@link policyStatusController}. */
export class PolicyStatusController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, policyStatusController);
  }
}
