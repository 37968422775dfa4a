/**
 * Implements `trimast net explain` for one Service: whether a source can reach it, step by step. It reads only the
 * relevant objects, as the requesting user, so it reveals no more than the API would.
 */
import type { Pod, Service } from '../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../api/generated/types/discovery-v1.ts';
import { ApiError } from '../api/status.ts';
import { resources, type TypedObject } from '../api/types.ts';
import type { ReachQuestion } from '../apiserver/dashboard/index.ts';
import type { ApiClient, ObjectKey } from '../client/types.ts';
import { type Explanation, explain, UnknownTargetError } from '../network/explain/explain.ts';
import { type NetworkResource, NetworkView, type ToldObject } from '../network/view.ts';

/** The maximum number of backend pods that are examined. */
const maxPods = 20;
const serviceLabel = 'kubernetes.io/service-name';

/**
 * Explains whether the source can reach the Service.
 * @throws ApiError if a required object cannot be read or the target is unknown
 */
export async function explainReach(
  client: Pick<ApiClient, 'get' | 'list'>,
  { namespace, service: name, from, port, protocol = 'tcp' }: ReachQuestion,
): Promise<Explanation> {
  const now = { resourceVersion: '0' };
  const service = await client.get<Service>(resources.services, { namespace, name }, now);
  const sender = from === undefined ? undefined : keyOf(from, namespace);
  const namespaces = [...new Set([namespace, sender?.namespace ?? namespace])];
  const [slices, policies, namespaceObjects, senderPod] = await Promise.all([
    client.list<EndpointSlice>(resources.endpointSlices, {
      ...{ ...now, namespace, labelSelector: `${serviceLabel}=${name}` },
    }),
    Promise.all(namespaces.map((one) => client.list(resources.networkPolicies, { ...now, namespace: one }))),
    Promise.all(namespaces.map((one) => client.get(resources.namespaces, { name: one }, now))),
    sender && client.get<Pod>(resources.pods, sender, now),
  ]);
  const endpoints = slices.items.flatMap((slice) => slice.endpoints ?? []);
  const behind = endpoints.flatMap(({ targetRef }) => (targetRef?.kind === 'Pod' ? [targetRef.name ?? ''] : []));
  const pods = await present(
    [...new Set(behind)].slice(0, maxPods).map((pod) => client.get<Pod>(resources.pods, { namespace, name: pod }, now)),
  );
  const all = senderPod ? [...pods, senderPod] : pods;
  const nodeNames = [...new Set(all.flatMap(({ spec }) => spec?.nodeName ?? []))];
  // If the nodes cannot be read, the explanation only lacks their addresses.
  const nodes = await present(nodeNames.map((node) => client.get(resources.nodes, { name: node }, now)));

  const view = new NetworkView();
  view.begin(true);
  const told = [
    ...tell('namespaces', namespaceObjects),
    ...tell('nodes', nodes),
    ...tell(
      'networkpolicies',
      policies.flatMap(({ items }) => items),
    ),
    ...tell('services', [service]),
    ...tell('endpointslices', slices.items),
    ...tell('pods', all),
  ];
  view.apply(told, 1n);
  const to = `service/${namespace}/${name}${port ? `:${port}` : ''}`;
  const source = sender && `${sender.namespace}/${sender.name}`;
  try {
    return explain(view, { to, from: source, namespace, protocol: protocol.toLowerCase() });
  } catch (error) {
    if (error instanceof UnknownTargetError) throw new ApiError('BadRequest', error.message);
    throw error;
  }
}

function keyOf(pod: string, namespace: string): Required<ObjectKey> & { namespace: string } {
  const [first = '', second] = pod.split('/');
  return second === undefined ? { namespace, name: first } : { namespace: first, name: second };
}

/**
 * Returns the objects that could be read, and skips those whose request failed, for example as missing or forbidden.
 */
async function present<T>(asked: readonly Promise<T>[]): Promise<T[]> {
  const settled = await Promise.allSettled(asked);
  return settled.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
}

function tell(resource: NetworkResource, objects: readonly TypedObject[]): ToldObject[] {
  return objects.map((object) => {
    const { namespace, name = '' } = object.metadata ?? {};
    return { resource, key: namespace ? `${namespace}/${name}` : name, object };
  });
}
