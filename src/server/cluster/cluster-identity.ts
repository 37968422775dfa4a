/**
 * The cluster ID and epoch that Raft uses. The epoch rises when a cluster is recovered from quorum loss or restored
 * from a backup. A master with data from an earlier epoch is rejected like a member of another cluster.
 */
export interface ClusterIdentity {
  readonly clusterId: string;
  /** Defaults to 1. */
  readonly epoch?: number | undefined;
}

const separator = '#';

export function raftClusterId({ clusterId, epoch = 1 }: ClusterIdentity): string {
  return epoch === 1 ? clusterId : `${clusterId}${separator}${epoch}`;
}

export function parseRaftClusterId(text: string): { clusterId: string; epoch: number } {
  const at = text.lastIndexOf(separator);
  return at < 0 ? { clusterId: text, epoch: 1 } : { clusterId: text.slice(0, at), epoch: Number(text.slice(at + 1)) };
}

/**
 * Explains why a member of `wanted` cannot use a data directory of `found`, and what to do. Returns undefined if they
 * match.
 */
export function explainMismatch(dataDir: string, found: string, wanted: ClusterIdentity): string | undefined {
  const { clusterId, epoch } = parseRaftClusterId(found);
  const ours = { clusterId: wanted.clusterId, epoch: wanted.epoch ?? 1 };
  if (clusterId === ours.clusterId && epoch === ours.epoch) return undefined;
  if (clusterId !== ours.clusterId)
    return `the data in ${dataDir} belongs to cluster "${clusterId}", not to "${ours.clusterId}": check dataDir in the configuration`;
  if (epoch < ours.epoch)
    return (
      `the data in ${dataDir} is from epoch ${epoch}, but the cluster has since been recovered or restored and is in epoch ${ours.epoch}: ` +
      'this data must not be used again. Move the directory away and restart this master, which then gets its data from the other masters'
    );
  return `the data in ${dataDir} is from epoch ${epoch}, but the configuration has epoch ${ours.epoch}: use the configuration that was written when the cluster was recovered or restored`;
}
