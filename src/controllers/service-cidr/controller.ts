/**
 * Maintains the Ready condition and the finalizer of ServiceCIDRs. A deleted one keeps its finalizer until a grace
 * period has passed and no address depends on it.
 */

import type { IPAddress, ServiceCIDR } from '../../api/generated/types/networking-v1.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { awaitCaches } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { isDeleting } from '../shared/owners.ts';
import { planServiceCidr } from './plan.ts';

const serviceCidrs = { group: 'networking.k8s.io', version: 'v1', resource: 'servicecidrs' } as const;
const ipAddresses = { group: 'networking.k8s.io', version: 'v1', resource: 'ipaddresses' } as const;
const workers = 2;

export function serviceCidrController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<ServiceCIDR>(context, { resource: serviceCidrs, kind: 'ServiceCIDR' });
  // Requeue all ranges: they are few, and any of them may cover the addresses of one that is being deleted.
  loop.watches<ServiceCIDR>(serviceCidrs, () => loop.objects.list());
  const addresses = loop.watches<IPAddress>(ipAddresses, ({ isGone }) =>
    isGone ? loop.objects.list().filter(isDeleting) : [],
  );

  return loop.runs(workers, async (range) => {
    if (isDeleting(range)) await awaitCaches([addresses], range);
    const step = planServiceCidr(range, loop.objects.list(), addresses.list(), loop.nowMs);
    if (step.type === 'write') await gone(context.client.update(serviceCidrs, step.range, step.subresource));
    return step.type === 'wait' ? { requeueAfterMs: step.ms } : undefined;
  });
}

/** @deprecated Use {@link serviceCidrController}. */
export class ServiceCidrController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, serviceCidrController);
  }
}
