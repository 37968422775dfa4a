/** The client of an out-of-process provider: `trimast.cloud.v1` over gRPC, on a Unix socket or with mutual TLS. */
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { credentials, status } from '@grpc/grpc-js';
import { CloudService, Part } from '../../gen/trimast/cloud/v1/cloud_pb.ts';
import { clientCredentials, GrpcClient, type TlsFiles } from '../../lib/grpc/service.ts';
import { takesTraffic } from '../load-balancers/plan.ts';
import { CloudError, type CloudProvider } from '../provider.ts';
import { fromIngress, fromMachine, fromRoute, toBalancer, toIdentity, toRoute, toService } from './messages.ts';

const method = CloudService.method;
/** The number of load balancers reconciled concurrently, because most clouds take minutes to create one. */
const balancersAtOnce = 4;
/** Reconnect to a restarted provider within seconds; gRPC's default back-off reaches two minutes. */
const reconnects = { 'grpc.max_reconnect_backoff_ms': 5_000 };
const passing: ReadonlySet<unknown> = new Set([
  ...[status.UNAVAILABLE, status.RESOURCE_EXHAUSTED, status.DEADLINE_EXCEEDED, status.ABORTED],
]);

export interface RemoteCloudOptions {
  /** `unix:PATH`, or `HOST:PORT` with `tls`. */
  readonly address: string;
  readonly tls: TlsFiles;
}

export class RemoteCloud {
  readonly #client: GrpcClient<typeof CloudService>;

  constructor({ address, tls }: RemoteCloudOptions) {
    const [identity, options] = address.startsWith('unix:')
      ? [credentials.createInsecure(), { 'grpc.default_authority': 'localhost', 'grpc.enable_http_proxy': 0 }]
      : [clientCredentials(tls), {}];
    this.#client = new GrpcClient(CloudService, address, identity, { ...reconnects, ...options });
  }

  close(): void {
    this.#client.close();
  }

  /**
   * Queries the provider's capabilities.
   *
   * @throws CloudError
   */
  async describe(signal?: AbortSignal): Promise<CloudProvider> {
    const { name, parts, loadBalancerClass } = await this.#call(method.describe, {}, signal);
    const has = (part: Part) => parts.includes(part);
    return {
      name: name || 'cloud',
      loadBalancerClass: loadBalancerClass || undefined,
      machines: has(Part.MACHINES) ? this.#machines() : undefined,
      routes: has(Part.ROUTES) ? this.#routes() : undefined,
      loadBalancers: has(Part.LOAD_BALANCERS) ? this.#loadBalancers() : undefined,
      nodeGroups: has(Part.NODE_GROUPS) ? this.#nodeGroups() : undefined,
    };
  }

  #machines(): NonNullable<CloudProvider['machines']> {
    return {
      get: async (nodes, signal) => {
        const { machines } = await this.#call(method.getMachines, { nodes: nodes.map(toIdentity) }, signal);
        return machines.flatMap((machine) => fromMachine(machine) ?? []);
      },
    };
  }

  #routes(): NonNullable<CloudProvider['routes']> {
    return {
      list: async (page = '', signal) => {
        const { routes, nextPage } = await this.#call(method.listRoutes, { page }, signal);
        return { routes: routes.map(fromRoute), nextPage };
      },
      create: async (route, signal) => void (await this.#call(method.createRoute, { route: toRoute(route) }, signal)),
      delete: async (route, signal) => void (await this.#call(method.deleteRoute, { route: toRoute(route) }, signal)),
    };
  }

  #loadBalancers(): NonNullable<CloudProvider['loadBalancers']> {
    return {
      atOnce: balancersAtOnce,
      holdsServices: true,
      ensure: async (service, { nodes }, signal) => {
        const request = toBalancer(service, nodes.filter(takesTraffic));
        const { ingress } = await this.#call(method.ensureLoadBalancer, request, signal);
        return { ingress: ingress.map(fromIngress), isPending: ingress.length === 0 };
      },
      release: async (_, service, signal) => {
        if (service) await this.#call(method.deleteLoadBalancer, { service: toService(service) }, signal);
      },
    };
  }

  #nodeGroups(): NonNullable<CloudProvider['nodeGroups']> {
    return {
      list: async (page = '', signal) => this.#call(method.listNodeGroups, { page }, signal),
      grow: async (group, size, signal) => void (await this.#call(method.growNodeGroup, { group, size }, signal)),
      remove: async (group, providerId, signal) =>
        void (await this.#call(method.removeMachine, { group, providerId }, signal)),
    };
  }

  async #call<I extends DescMessage, O extends DescMessage>(
    call: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    signal: AbortSignal | undefined,
  ): Promise<MessageShape<O>> {
    try {
      return await this.#client.unary(call, request, { signal });
    } catch (cause) {
      const { code, details, message } = cause as { code?: number; details?: string; message: string };
      throw new CloudError(details || message, { cause, isPassing: passing.has(code) });
    }
  }
}
