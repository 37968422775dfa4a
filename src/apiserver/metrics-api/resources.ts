/**
 * The discovery entries for metrics.k8s.io, which `kubectl top` and autoscalers read. These resources are not stored.
 */
import type { ServedResource } from '../../api/discovery/groups.ts';

export const metricsGroup = 'metrics.k8s.io';
export const metricsVersion = 'v1beta1';
/** Both versions have the same fields. */
const servedVersions = ['v1', metricsVersion];

function metricsResource(
  version: string,
  resource: 'nodes' | 'pods',
  kind: string,
  namespaced: boolean,
): ServedResource {
  return {
    group: metricsGroup,
    version,
    resource,
    kind,
    listKind: `${kind}List`,
    singular: '',
    shortNames: [],
    categories: [],
    namespaced,
    schema: `io.k8s.metrics.pkg.apis.metrics.${version}.${kind}`,
    verbs: ['get', 'list'],
    subresources: [],
  };
}

export const metricsResources: readonly ServedResource[] = servedVersions.flatMap((version) => [
  metricsResource(version, 'nodes', 'NodeMetrics', false),
  metricsResource(version, 'pods', 'PodMetrics', true),
]);
