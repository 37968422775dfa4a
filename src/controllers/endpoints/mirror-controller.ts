/** Maintains the EndpointSlices that mirror the Endpoints of Services without a selector. */

import type { Endpoints, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import { isDeleting } from '../shared/owners.ts';
import { isMirrored, mirrorGroups, mirrorManager, mirrorOwner } from './mirror.ts';
import { SliceWriter } from './slice-writer.ts';
import { managedByLabel, planSlices } from './slices.ts';

const kind = { resource: { group: '', version: 'v1', resource: 'endpoints' }, kind: 'Endpoints' };
const workers = 4;

export function endpointSliceMirroringController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<Endpoints>(context, kind);
  const services = loop.watches<Service>(resources.services, ({ object }) => [keyOf(object)]);
  const slices = loop.owns<EndpointSlice>(resources.endpointSlices);
  const writer = new SliceWriter(context.client, slices.informer);
  loop.awaits(writer);

  return loop.runs(workers, async (endpoints) => {
    // Leave the slices to the garbage collector, which deletes them because the Endpoints own them.
    if (isDeleting(endpoints)) return undefined;
    const key = keyOf(endpoints);
    const present = slices.of(endpoints).filter(({ metadata }) => metadata?.labels?.[managedByLabel] === mirrorManager);
    const groups = isMirrored(endpoints, services.get(key)) ? mirrorGroups(endpoints) : [];
    try {
      await writer.write(key, planSlices(present, groups, mirrorOwner(endpoints)));
    } catch (error) {
      if (!isNamespaceTerminating(error)) throw error;
    }
    return undefined;
  });
}

/** @deprecated Use {@link endpointSliceMirroringController}. */
export class EndpointSliceMirroringController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, endpointSliceMirroringController);
  }
}
