/** Chooses the node that announces the addresses of a Service. Pure. */
import { createHash } from 'node:crypto';
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';

const excludeLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

/**
 * Keeps the current holder while it is eligible. Otherwise picks the node with the highest hash of Service and node
 * name, which spreads Services over the nodes. Eligible nodes are healthy and not `silent`; with
 * `externalTrafficPolicy: Local`, they also need a ready endpoint. Nodes that other nodes cannot reach (`cutOff`) are a
 * last resort. Returns undefined if no node is eligible.
 */
export function chooseHolder(
  service: Service,
  nodes: readonly Node[],
  slices: readonly EndpointSlice[],
  silent: ReadonlySet<string>,
  present: string | undefined,
  cutOff: ReadonlySet<string> = new Set(),
): string | undefined {
  const local =
    service.spec?.externalTrafficPolicy === 'Local'
      ? new Set(
          slices
            .flatMap(({ endpoints }) => endpoints ?? [])
            .filter(({ conditions }) => conditions?.ready !== false)
            .map(({ nodeName }) => nodeName),
        )
      : undefined;
  const able = nodes
    .filter((node) => isHealthy(node) && !silent.has(node.metadata!.name!))
    .map((node) => node.metadata!.name!)
    .filter((name) => local === undefined || local.has(name));
  const connected = able.filter((name) => !cutOff.has(name));
  const candidates = connected.length > 0 ? connected : able;
  if (present !== undefined && candidates.includes(present)) return present;
  const key = `${service.metadata?.namespace}/${service.metadata?.name}`;
  const weight = (name: string): string => createHash('sha256').update(`${key} ${name}`).digest('hex');
  return candidates.sort((a, b) => (weight(a) > weight(b) ? -1 : 1))[0];
}

function isHealthy({ metadata, status, spec }: Node): boolean {
  if (metadata?.deletionTimestamp || metadata?.labels?.[excludeLabel] !== undefined) return false;
  const leaves = spec?.taints?.some(({ key }) => key === 'ToBeDeletedByClusterAutoscaler') ?? false;
  return (
    !leaves && (status?.conditions?.some(({ type, status: value }) => type === 'Ready' && value === 'True') ?? false)
  );
}
