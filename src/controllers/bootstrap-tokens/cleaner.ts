/** Deletes expired bootstrap tokens. */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { endMs, isBootstrapToken } from './plan.ts';

export function tokenCleanerController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<Secret>(context, {
    resource: resources.secrets,
    kind: 'Secret',
    component: 'token-cleaner',
  });
  return loop.runs(
    1,
    async (token) => {
      const leftMs = endMs(token) - loop.nowMs;
      if (leftMs > 0) return leftMs === Number.POSITIVE_INFINITY ? undefined : { requeueAfterMs: leftMs };
      const { namespace, name = '', uid, resourceVersion } = token.metadata!;
      // The preconditions protect a token whose expiration was just extended.
      const preconditions = { uid, resourceVersion };
      await gone(context.client.delete(resources.secrets, { namespace, name }, { preconditions }));
      return undefined;
    },
    { concerns: isBootstrapToken },
  );
}
