/** Calls `trimast.cluster.v1` on a local cluster. */

import { type ClusterClient, callMaster, type Preference } from '../../reach/call-master.ts';
import { folderCluster } from '../../reach/folder-cluster.ts';
import type { ClusterPaths } from '../paths.ts';
import { type Cluster, type Member, membersOfKind } from '../topology.ts';

export type { ClusterClient, Preference } from '../../reach/call-master.ts';

/** Runs `action` against one master that is up. @throws CliError with the reason that the master gave */
export function withClusterClient<T>(
  cluster: Cluster,
  paths: ClusterPaths,
  preference: Preference,
  action: (client: ClusterClient, master: Member) => Promise<T>,
): Promise<T> {
  return callMaster(folderCluster(cluster, paths), preference, (client, { name }) =>
    action(client, membersOfKind(cluster, 'master').find((master) => master.name === name)!),
  );
}
