/** Registers a master's process, build, store and Raft metrics, which are sampled on each scrape. */
import type { KindRegistry } from '../api/definition.ts';
import { versionInfo } from '../apiserver/http/discovery-routes.ts';
import { resourcePrefix } from '../apiserver/keys.ts';
import { addProcessMetrics } from '../lib/metrics/process-metrics.ts';
import type { MetricsRegistry } from '../lib/metrics/registry.ts';
import type { RaftNode } from '../raft/types.ts';
import { prefixEnd, type Store } from '../store/types.ts';

export interface MasterMetricsOptions {
  readonly raft: Pick<RaftNode<unknown>, 'leadership'>;
  readonly store: Pick<Store, 'range' | 'revision' | 'compactedRevision' | 'stateHash'> & Partial<Pick<Store, 'usage'>>;
  readonly registry: KindRegistry;
  readonly version: string;
}

export function addMasterMetrics(metrics: MetricsRegistry, options: MasterMetricsOptions): void {
  const { raft, store, registry, version } = options;
  addProcessMetrics(metrics);
  const gauge = (name: string, help: string, read: () => number) =>
    metrics.sampled({ name, help, type: 'gauge' }, () => [[[], read()]]);
  gauge('trimast_raft_has_leader', 'Whether a leader is known.', () =>
    raft.leadership().leaderId === undefined ? 0 : 1,
  );
  gauge('trimast_raft_is_leader', 'Whether this master is the leader.', () => (raft.leadership().isLeader ? 1 : 0));
  gauge('trimast_raft_term', 'The Raft term that this master is in.', () => raft.leadership().term);
  gauge(
    'trimast_raft_applied_index',
    'Index of the last log entry that this master has applied.',
    () => store.stateHash().appliedIndex,
  );
  gauge('trimast_store_revision', "Current revision of this master's store.", () => store.revision);
  gauge(
    'trimast_store_compacted_revision',
    'Revision up to which history has been compacted.',
    () => store.compactedRevision,
  );
  const build = {
    name: 'kubernetes_build_info',
    help: 'Version of this master, in the labels.',
    type: 'gauge' as const,
  };
  metrics.sampled({ ...build, labels: ['git_version', 'major', 'minor'] }, () => [
    [[version, versionInfo.major, versionInfo.minor], 1],
  ]);
  const size = { name: 'apiserver_storage_size_bytes', help: 'Size of the store in bytes.', type: 'gauge' as const };
  metrics.sampled({ ...size, labels: ['storage_cluster_id'] }, () => {
    if (!store.usage) return [];
    const { allocatedBytes, bytes } = store.usage();
    return [[['trimast'], Math.max(allocatedBytes, bytes)]];
  });
  const objects = { name: 'apiserver_resource_objects', help: 'Objects stored, by resource.', type: 'gauge' as const };
  const counts = () =>
    registry.definitions
      .filter(({ stored }) => !stored)
      .map(({ group, resource }) => {
        const key = resourcePrefix({ group, resource });
        const { count } = store.range({ key, end: prefixEnd(key), countOnly: true });
        return { group, resource, count };
      });
  metrics.sampled({ ...objects, labels: ['group', 'resource'] }, () =>
    counts().map(({ group, resource, count }) => [[group, resource], count] as const),
  );
  // The same metric under its older name, which dashboards still read.
  metrics.sampled({ ...objects, name: 'apiserver_storage_objects', labels: ['resource'] }, () =>
    counts().map(({ group, resource, count }) => [[group === '' ? resource : `${resource}.${group}`], count] as const),
  );
}
