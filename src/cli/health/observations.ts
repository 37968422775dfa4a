/** Turns what a command has learned from the masters into the input of the health checks. */
import type { TypedObject } from '../../api/types.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import type { ReachedCluster, ReachedMaster } from '../reach/index.ts';
import { leaderOf, type MasterStatus } from '../reach/master-questions.ts';
import { ApiSources } from './api-sources.ts';

export interface Responses {
  readonly masters: readonly ReachedMaster[];
  /** The status of each master that responded, by name. */
  readonly statuses: ReadonlyMap<string, MasterStatus>;
  /** The nodes, if the command has listed them. */
  readonly nodes?: readonly TypedObject[] | undefined;
}

/** The caller must close the result. */
export async function sourcesOf(cluster: ReachedCluster, responses: Responses): Promise<ApiSources> {
  const { masters, statuses, nodes } = responses;
  const relayed = cluster.kind === 'kubeconfig' ? await cluster.serverStatus?.() : undefined;
  // If only the load balancer responds, the masters' own addresses are private to their network.
  const isOutOfReach = relayed !== undefined && statuses.size === 0;
  const observed = masters.map(({ id, name }) => {
    return { id, name, status: statuses.get(name) ?? (relayed?.name === name ? relayed : undefined), isOutOfReach };
  });
  return new ApiSources({ masters: observed, access: await freshestReplica(cluster, responses), nodes });
}

/** Avoids the load balancer where possible, because it passes no requests without a quorum. */
async function freshestReplica(cluster: ReachedCluster, responses: Responses): Promise<ClusterAccess | undefined> {
  const statuses = [...responses.statuses.values()];
  const best = leaderOf(statuses) ?? statuses.sort((a, b) => (b.appliedIndex ?? 0) - (a.appliedIndex ?? 0))[0];
  const master = responses.masters.find(({ name }) => responses.statuses.get(name) === best);
  if (best && master) return { ...cluster.identity, server: `https://${master.apiAddress}`, namespace: 'default' };
  // The masters' own addresses may be private to their network.
  return cluster.kind === 'kubeconfig' ? cluster.api() : undefined;
}
