/**
 * Keeps the rules of aggregated ClusterRoles (such as `admin`, `edit` and `view`) equal to the rules of the roles that
 * they select.
 */

import type { ClusterRole } from '../../api/generated/types/rbac-v1.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { planAggregation } from './plan.ts';

const clusterRoles = { group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterroles' } as const;
const workers = 2;

export function clusterRoleAggregationController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<ClusterRole>(context, { resource: clusterRoles, kind: 'ClusterRole' });
  const isAggregated = ({ aggregationRule }: ClusterRole) => aggregationRule !== undefined;
  // A change to any role may affect any aggregated role. Aggregated roles are few, so requeue them all.
  loop.watches<ClusterRole>(clusterRoles, () => loop.objects.list().filter(isAggregated));

  return loop.runs(
    workers,
    async (role) => {
      const rules = planAggregation(role, loop.objects.list());
      if (rules) await gone(context.client.update(clusterRoles, { ...role, rules }));
      return undefined;
    },
    { concerns: isAggregated },
  );
}

/** @deprecated Use {@link clusterRoleAggregationController}. */
export class ClusterRoleAggregationController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, clusterRoleAggregationController);
  }
}
