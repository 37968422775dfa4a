/** Publishes the API server's certificate authorities as a ClusterTrustBundle, and replaces it when they change. */
import type { ClusterTrustBundle } from '../../api/generated/types/certificates-v1.ts';
import { runWorkers, WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type CurrentCa, followCa } from '../shared/current-ca.ts';
import { isServingBundle, planBundle, servingSigner } from './plan.ts';

export const clusterTrustBundles = {
  group: 'certificates.k8s.io',
  version: 'v1',
  resource: 'clustertrustbundles',
} as const;

/** The first retry delay. A partly upgraded cluster rejects the kind until its last master is upgraded. */
const baseDelayMs = 1_000;

export function servingTrustBundleController(context: ControllerContext, ca: CurrentCa): Runnable {
  const { client, clock, informers, logger, signal } = context;
  const bundles = informers.of<ClusterTrustBundle>(clusterTrustBundles);

  async function reconcile(): Promise<undefined> {
    const plan = planBundle(ca.caPem, bundles.list());
    if (plan.create) await client.create(clusterTrustBundles, plan.create);
    if (plan.update) await client.update(clusterTrustBundles, plan.update);
    for (const { metadata } of plan.delete)
      await gone(
        client.delete(clusterTrustBundles, { name: metadata!.name! }, { preconditions: { uid: metadata?.uid } }),
      );
    return undefined;
  }

  return {
    async run() {
      if (!(await bundles.synced)) return;
      const queue = new WorkQueue({ clock, baseDelayMs });
      const wake = () => queue.add(servingSigner);
      const changed = (bundle: ClusterTrustBundle) => isServingBundle(bundle) && wake();
      bundles.addHandler({ add: changed, update: changed, delete: changed });
      followCa(ca, context, wake);
      wake();
      await runWorkers(queue, 1, reconcile, signal, logger);
    },
  };
}
