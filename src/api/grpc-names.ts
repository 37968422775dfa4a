/**
 * The gRPC names of Kubernetes kinds: `io.k8s.api.apps.v1.Deployment` is the message `trimast.api.apps.v1.Deployment`,
 * and its methods are in `trimast.api.apps.v1.AppsService`.
 */
import type { ResourceDefinition } from './definition.ts';

const root = 'trimast.api';

/** Returns the protobuf package for a definition name in `generated/schemas.json`. */
export function packageOf(schema: string): string {
  const [name, version, group] = schema.split('.').reverse();
  return name && group ? `${root}.${group}.${version}` : root;
}

export function messageOf(schema: string): string {
  return `${packageOf(schema)}.${schema.slice(schema.lastIndexOf('.') + 1)}`;
}

/** Returns the name of the gRPC service for the schema's group-version. */
export function serviceOf(schema: string): string {
  const name = packageOf(schema);
  const group = name.split('.')[2]!;
  return `${name}.${group[0]!.toUpperCase()}${group.slice(1)}Service`;
}

/** For example, `NetworkPolicies` for the resource `networkpolicies` and the kind `NetworkPolicy`. */
export function pluralOf({ kind, resource }: Pick<ResourceDefinition, 'kind' | 'resource'>): string {
  let common = 0;
  while (common < kind.length && kind[common]!.toLowerCase() === resource[common]) common++;
  return kind.slice(0, common) + resource.slice(common);
}
