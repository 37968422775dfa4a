/** Keeps the signatures in `cluster-info` up to date, so that `kubeadm join` can verify it. */
import type { ConfigMap, Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { clusterInfo, endMs, isBootstrapToken, planSignatures } from './plan.ts';
import { detachedSignature } from './signature.ts';

const infoKey = keyOf({ metadata: clusterInfo });

export function bootstrapSignerController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<ConfigMap>(context, {
    resource: resources.configMaps,
    kind: 'ConfigMap',
    component: 'bootstrap-signer',
  });
  const secrets = loop.watches<Secret>(resources.secrets, ({ object }) => (isBootstrapToken(object) ? [infoKey] : []));

  return loop.runs(
    1,
    async (info) => {
      const tokens = secrets.list().filter(isBootstrapToken);
      const signed = planSignatures(info, tokens, loop.nowMs, detachedSignature);
      if (signed) await gone(context.client.update(resources.configMaps, signed));
      const nextEndMs = Math.min(...tokens.map(endMs).filter((ms) => ms > loop.nowMs));
      return nextEndMs === Number.POSITIVE_INFINITY ? undefined : { requeueAfterMs: nextEndMs - loop.nowMs };
    },
    { concerns: (configMap) => keyOf(configMap) === infoKey },
  );
}
