/**
 * The interface of a cloud provider, implemented by an object or by a gRPC service (`proto/trimast/cloud/v1`,
 * `remote/`). Every part is optional. All calls must be idempotent. `CloudCalls` applies rate limits, timeouts and
 * retries.
 */
import type { LoadBalancerIngress, Node, NodeAddress, Service, Taint } from '../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';

export interface CloudProvider {
  readonly name: string;
  /** The `spec.loadBalancerClass` that this provider serves, in addition to Services without a class. */
  readonly loadBalancerClass?: string | undefined;
  readonly machines?: Machines | undefined;
  readonly routes?: Routes | undefined;
  readonly loadBalancers?: LoadBalancers | undefined;
  readonly nodeGroups?: NodeGroups | undefined;
}

export interface Machines {
  /**
   * Returns the current state of the nodes' machines, in any order. An omitted machine is queried again later; only the
   * state `gone` means that it does not exist.
   */
  get(nodes: readonly NodeIdentity[], signal?: AbortSignal): Promise<readonly Machine[]>;
}

export interface NodeIdentity {
  readonly name: string;
  /** The Node's `spec.providerID`. Usually absent until the Node is initialized. */
  readonly providerId?: string | undefined;
  readonly addresses?: readonly NodeAddress[] | undefined;
}

export interface Machine {
  /** The Node's name. */
  readonly node: string;
  readonly state: 'running' | 'off' | 'gone';
  /** The machine's ID, in the form `CLOUD://ID`. Set for every machine that exists. */
  readonly providerId?: string | undefined;
  readonly addresses?: readonly NodeAddress[] | undefined;
  readonly zone?: string | undefined;
  readonly region?: string | undefined;
  readonly type?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

export interface Routes {
  /** Returns one page of the cluster's routes. `page` is the `nextPage` of the previous response. */
  list(page?: string, signal?: AbortSignal): Promise<RoutePage>;
  create(route: Route, signal?: AbortSignal): Promise<void>;
  /** Succeeds if the route is already gone. */
  delete(route: Route, signal?: AbortSignal): Promise<void>;
}

export interface RoutePage {
  readonly routes: readonly Route[];
  readonly nextPage?: string | undefined;
}

/** A route that sends traffic for a node's pod CIDR to that node. */
export interface Route {
  /** The route's ID, chosen by the provider. */
  readonly id?: string | undefined;
  readonly node: string;
  readonly providerId?: string | undefined;
  readonly cidr: string;
  /** The route's target. A provider that tracks the node's addresses itself omits this from listed routes. */
  readonly addresses?: readonly NodeAddress[] | undefined;
  /** Whether the route's target machine no longer exists. */
  readonly blackhole?: boolean | undefined;
}

/** Groups of identical machines that join the cluster automatically. */
export interface NodeGroups {
  list(page?: string, signal?: AbortSignal): Promise<NodeGroupPage>;
  /** Grows the group to `size`. Never shrinks it. */
  grow(group: string, size: number, signal?: AbortSignal): Promise<void>;
  /** Terminates the machine and reduces the group's size by one. Succeeds if the machine is already gone. */
  remove(group: string, providerId: string, signal?: AbortSignal): Promise<void>;
}

export interface NodeGroupPage {
  readonly groups: readonly NodeGroup[];
  readonly nextPage?: string | undefined;
}

export interface NodeGroup {
  readonly id: string;
  readonly minSize: number;
  readonly maxSize: number;
  /** The target number of machines, including those still being created. */
  readonly size: number;
  /** The provider IDs of the existing machines. */
  readonly providerIds: readonly string[];
  /** The labels that a new Node of this group will have. `taints` and `allocatable` also describe a new Node. */
  readonly labels: Readonly<Record<string, string>>;
  readonly taints: readonly Taint[];
  readonly allocatable: Readonly<Record<string, string>>;
}

export interface LoadBalancers {
  /** The number of Services reconciled concurrently. Default: 1. */
  readonly atOnce?: number | undefined;
  /**
   * Whether a finalizer keeps each Service until `release` has succeeded, for providers with external resources to
   * clean up. By default a Service's deletion does not wait for `release`.
   */
  readonly holdsServices?: boolean | undefined;
  /**
   * Creates or updates the Service's load balancer. It is called repeatedly, for example when the Service or the nodes
   * change, while the result is pending, and after a failure.
   *
   * @throws CloudError with a message for the user
   */
  ensure(service: Service, surroundings: Surroundings, signal?: AbortSignal): Promise<LoadBalancer>;
  /**
   * Removes the Service's load balancer, if it has one. It is called when the Service is deleted or is no longer a load
   * balancer, and may be called repeatedly. Without `holdsServices`, it is also called for Services that this provider
   * has never served. `key` is `namespace/name`.
   */
  release(key: string, service?: Service, signal?: AbortSignal): Promise<void>;
}

export interface LoadBalancer {
  /** The addresses of the load balancer. */
  readonly ingress: readonly LoadBalancerIngress[];
  /** Annotations to set on the Service. */
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  /** Whether the load balancer is still being created, so that `ensure` should be called again shortly. */
  readonly isPending?: boolean | undefined;
}

export interface Surroundings {
  readonly nodes: readonly Node[];
  /** The Service's EndpointSlices. */
  readonly endpointSlices: readonly EndpointSlice[];
  /** All cached Services. */
  readonly services: readonly Service[];
}

export interface CloudErrorOptions extends ErrorOptions {
  /** Whether the error is transient: the cloud is busy or unreachable. */
  readonly isPassing?: boolean | undefined;
  /** How long to wait before the next call. */
  readonly retryAfterMs?: number | undefined;
}

export class CloudError extends Error {
  override readonly name = 'CloudError';
  readonly isPassing: boolean;
  readonly retryAfterMs: number | undefined;

  constructor(message?: string, { isPassing = false, retryAfterMs, ...options }: CloudErrorOptions = {}) {
    super(message, options);
    this.isPassing = isPassing || retryAfterMs !== undefined;
    this.retryAfterMs = retryAfterMs;
  }
}
