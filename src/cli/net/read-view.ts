/** Reads the cluster's network objects from the API, for the `net` commands. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { type NetworkResource, NetworkView, type ToldObject } from '../../network/view.ts';
import { listAll } from '../api/list-all.ts';

const wanted: readonly [NetworkResource, (typeof resources)[keyof typeof resources]][] = [
  ['namespaces', resources.namespaces],
  ['nodes', resources.nodes],
  ['networkpolicies', resources.networkPolicies],
  ['services', resources.services],
  ['endpointslices', resources.endpointSlices],
  ['pods', resources.pods],
];

export async function readView(client: Pick<ApiClient, 'list'>): Promise<NetworkView> {
  const view = new NetworkView();
  view.begin(true);
  const told = await Promise.all(
    wanted.map(async ([name, resource]) => (await listAll(client, resource)).filter(isThere).map(tell(name))),
  );
  view.apply(told.flat(), 1n);
  return view;
}

function tell(resource: NetworkResource) {
  return (object: TypedObject): ToldObject => {
    const { namespace, name = '' } = object.metadata ?? {};
    return { resource, key: namespace ? `${namespace}/${name}` : name, object };
  };
}

/** Returns false for a finished pod, which has released its address. */
function isThere(object: TypedObject): boolean {
  const phase = (object as Pod).status?.phase;
  return phase !== 'Succeeded' && phase !== 'Failed';
}
