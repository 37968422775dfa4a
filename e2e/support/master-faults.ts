/**
 * Helpers that inject faults into the masters of a local cluster, and read the effect on the Service
 * `default/kubernetes`.
 */
import type { EndpointSlice } from '../../src/api/generated/types/discovery-v1.ts';
import { ClusterTarget } from '../../src/cli/chaos/cluster-target.ts';
import { openCluster } from '../../src/cli/local-cluster/open-cluster.ts';
import type { Cluster } from './cluster.ts';

/** Returns a fault injection target for the cluster. The caller must close it. */
export function chaosTarget({ dir }: Cluster): ClusterTarget {
  const { cluster, paths } = openCluster({ dir });
  return new ClusterTarget(cluster, paths);
}

/** Partitions a master from its peers. Clients and nodes still reach it. `target.block([])` heals the partition. */
export function cutOff(target: ClusterTarget, master: string): Promise<void> {
  const others = target.masters.filter((other) => other !== master);
  return target.block(
    others.flatMap((other) => [
      { from: master, to: other },
      { from: other, to: master },
    ]),
  );
}

/** Returns the addresses of the masters that are not ready in the `kubernetes` EndpointSlice. */
export async function withdrawnMasters(cluster: Cluster): Promise<string[]> {
  const { endpoints } = await cluster.json<EndpointSlice>('get endpointslice kubernetes --request-timeout=10s');
  return endpoints.filter(({ conditions }) => !conditions?.ready).flatMap(({ addresses }) => addresses);
}
