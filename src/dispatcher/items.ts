/**
 * Items name the objects that are sent to nodes: `resource/namespace/name`, with an empty namespace for cluster-scoped
 * objects.
 */
import type { TypedObject } from '../api/types.ts';

/** A PersistentVolume item has the namespace and name of its bound claim, because that is how pods refer to it. */
export type AssignedResource =
  | 'pods'
  | 'secrets'
  | 'configmaps'
  | 'nodes'
  | 'runtimeclasses'
  | 'persistentvolumeclaims'
  | 'persistentvolumes'
  | 'logpipelines'
  | 'trustanchors'
  | 'podcertificates';

/** The resources that the network stream sends to nodes. */
export type NetworkResource = 'services' | 'endpointslices' | 'networkpolicies' | 'namespaces' | 'nodes' | 'pods';

export type Item = `${AssignedResource | NetworkResource}/${string}/${string}`;

export function itemOf(resource: AssignedResource | NetworkResource, object: TypedObject): Item {
  return `${resource}/${object.metadata?.namespace ?? ''}/${object.metadata?.name ?? ''}`;
}

/** Whether the item holds projected trust anchors or pod certificates. See `projections/projection-items.ts`. */
export function isProjectionItem(item: Item): boolean {
  return item.startsWith('trustanchors/') || item.startsWith('podcertificates/');
}

export function parseItem(item: Item): {
  resource: AssignedResource | NetworkResource;
  namespace: string;
  name: string;
} {
  const [resource, namespace = '', name = ''] = item.split('/');
  return { resource: resource as AssignedResource | NetworkResource, namespace, name };
}
