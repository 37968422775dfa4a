/**
 * Connects to Services for this master's webhooks and aggregated APIs. It dials an endpoint instead of the cluster IP,
 * usually through the agent on the pod's node. An ExternalName Service is dialled by its external name.
 */
import type { Duplex } from 'node:stream';
import type { Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { ResolveService } from '../admission/webhooks/client.ts';
import { serviceAddress } from './locate.ts';
import { type DialPod, dialTcp } from './pod-dialer.ts';

const endpointSlices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' } as const;

export interface ServicePort {
  readonly namespace: string;
  readonly name: string;
  readonly port: number;
}

export type ConnectService = (service: ServicePort, signal?: AbortSignal) => Promise<Duplex>;

export interface ServiceConnectorOptions {
  /** A client with this master's identity. */
  readonly client: Pick<ApiClient, 'get' | 'list'>;
  readonly dial: DialPod;
  readonly random: () => number;
}

/**
 * Uses this replica's Services and endpoints. The returned function rejects with an Error that says why the Service is
 * unreachable.
 */
export function serviceConnector(options: ServiceConnectorOptions): ConnectService {
  const resolve = serviceResolver(options);
  return async (service, signal) => (await resolve(service)).connect(signal);
}

/** Resolves a Service to a random ready endpoint, or to its external name, without connecting to it. */
export function serviceResolver({ client, dial, random }: ServiceConnectorOptions): ResolveService {
  return async ({ namespace, name, port }) => {
    const any = { resourceVersion: '0' };
    const service = await client.get<Service>(resources.services, { namespace, name }, any).catch((error: unknown) => {
      // Converts NotFound to a plain Error, because the API server's client did not request this Service and must not
      // get a 404 for it.
      throw isReason(error, 'NotFound')
        ? new Error(`service ${JSON.stringify(name)} not found`, { cause: error })
        : error;
    });
    const { type, externalName } = service.spec ?? {};
    if (type === 'ExternalName' && externalName)
      return { id: externalName, connect: (signal) => dialTcp(externalName, port, signal) };
    const labelSelector = `kubernetes.io/service-name=${name}`;
    const { items } = await client.list<EndpointSlice>(endpointSlices, { namespace, labelSelector, ...any });
    const address = serviceAddress(service, String(port), items, random());
    return { id: JSON.stringify(address), connect: (signal) => dial(address, signal) };
  };
}
