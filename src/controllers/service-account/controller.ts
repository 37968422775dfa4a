/** Ensures that every active namespace has the ServiceAccount `default` and the ConfigMap `kube-root-ca.crt`. */

import type { ConfigMap, Namespace, ServiceAccount } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { type CurrentCa, followCa } from '../shared/current-ca.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import { planNamespaceDefaults, rootCaName } from './plan.ts';

const workers = 8;

export function serviceAccountController(context: ControllerContext, ca: CurrentCa): Runnable {
  const { client, clientOf } = context;
  const publisher = clientOf('root-ca-cert-publisher');
  const loop = new ControlLoop<Namespace>(context, { resource: resources.namespaces, kind: 'Namespace' });
  const accounts = loop.watches<ServiceAccount>(resources.serviceAccounts, ({ object: { metadata }, isGone }) =>
    isGone && metadata?.name === 'default' ? [metadata.namespace] : [],
  );
  const configMaps = loop.watches<ConfigMap>(resources.configMaps, ({ object: { metadata }, old, isGone }) =>
    (isGone || old) && metadata?.name === rootCaName ? [metadata.namespace] : [],
  );
  const whenSynced = () => followCa(ca, context, () => loop.wake(loop.objects.list()));

  return loop.runs(
    workers,
    async (namespace) => {
      const name = namespace.metadata!.name!;
      const account = accounts.get(`${name}/default`);
      const rootCa = configMaps.get(`${name}/${rootCaName}`);
      const plan = planNamespaceDefaults({ namespace, account, rootCa, caPem: ca.caPem });
      const writes: Promise<unknown>[] = [];
      if (plan.createAccount) writes.push(client.create(resources.serviceAccounts, plan.createAccount));
      if (plan.createRootCa) writes.push(publisher.create(resources.configMaps, plan.createRootCa));
      if (plan.updateRootCa) writes.push(publisher.update(resources.configMaps, plan.updateRootCa));
      for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') rethrow(result.reason);
      return undefined;
    },
    { whenSynced },
  );
}

/**
 * Throws the error, unless it means that the object already exists or is gone, or that the namespace is being deleted.
 */
function rethrow(error: unknown): void {
  if (!isReason(error, 'AlreadyExists') && !isReason(error, 'NotFound') && !isNamespaceTerminating(error)) throw error;
}

/** @deprecated Use {@link serviceAccountController}. */
export class ServiceAccountController extends ReleasedController {
  constructor(context: ReleasedContext, ca: CurrentCa) {
    super(context, (its) => serviceAccountController(its, ca));
  }
}
