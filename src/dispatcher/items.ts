/** Names of the things that are assigned to nodes: `resource/namespace/name`, the namespace empty for what has none. */
import type { TypedObject } from '../api/types.ts';

/** A PersistentVolume goes by namespace and name of the claim that it is bound to: that is how pods know it. */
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

/** What every node is told alike. */
export type NetworkResource = 'services' | 'endpointslices' | 'networkpolicies' | 'namespaces' | 'nodes' | 'pods';

export type Item = `${AssignedResource | NetworkResource}/${string}/${string}`;

export function itemOf(resource: AssignedResource | NetworkResource, object: TypedObject): Item {
  return `${resource}/${object.metadata?.namespace ?? ''}/${object.metadata?.name ?? ''}`;
}

/** See `projections/projection-items.ts`. */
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
