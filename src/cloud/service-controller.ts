/** @deprecated A released import path. Use src/cloud/load-balancers/controller.ts. */
import type { Node, Service } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import type { EventRecorder } from '../client/events.ts';
import type { Informer } from '../client/informer.ts';
import { type ReleasedContext, ReleasedController } from '../controllers/runtime/released-classes.ts';
import { type LoadBalancerController, loadBalancerController } from './load-balancers/controller.ts';
import type { CloudProvider, LoadBalancers } from './provider.ts';

export interface ServiceControllerOptions extends Omit<ReleasedContext, 'recorderFor'> {
  readonly provider: CloudProvider & { readonly loadBalancers: LoadBalancers };
  readonly events: Pick<EventRecorder, 'record'>;
}

export class ServiceController extends ReleasedController<LoadBalancerController> {
  readonly services: Informer<Service>;
  readonly nodes: Informer<Node>;

  constructor({ provider, events, ...context }: ServiceControllerOptions) {
    // The controller calls only `record`.
    const recorderFor = () => events as EventRecorder;
    super({ ...context, recorderFor }, (its) =>
      loadBalancerController(its, { provider, balancers: provider.loadBalancers }),
    );
    this.services = context.informers.of<Service>(resources.services);
    this.nodes = context.informers.of<Node>(resources.nodes);
  }

  wake(): void {
    this.controller.wake();
  }
}
