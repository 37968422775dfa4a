import { CliError } from '../../cli-error.ts';
import { findMember } from '../cluster-file.ts';
import type { ClusterPaths } from '../paths.ts';
import { type Cluster, type Member, membersOfKind } from '../topology.ts';
import { leaderOf, MasterStatusClient } from './master-status.ts';

/** Resolves a member's name, `leader` or `all-masters` to members. @throws CliError when nothing matches. */
export async function resolveMembers(cluster: Cluster, paths: ClusterPaths, name: string): Promise<Member[]> {
  if (name === 'all-masters') return membersOfKind(cluster, 'master');
  if (name !== 'leader') return [findMember(cluster, name)];
  const client = new MasterStatusClient(cluster, paths);
  try {
    const leader = leaderOf((await client.askAll()).values());
    if (!leader) throw new CliError('no master that responds is the leader: see "trimast status"');
    return [findMember(cluster, leader.name)];
  } finally {
    client.close();
  }
}
