/** metrics.k8s.io as discovery shows it: what `kubectl top` and autoscalers read. Nothing of it is stored. */
import type { ServedResource } from '../../api/discovery/groups.ts';

export const metricsGroup = 'metrics.k8s.io';
export const metricsVersion = 'v1beta1';
/** They have the same fields. */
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
