/** The health, version and metrics pages that etcd serves on its client port, in etcd's format. */
import { metrics, textContentType } from '../../../lib/metrics/registry.ts';
import type { Store } from '../../../store/types.ts';
import type { MaintainedRaft } from '../maintenance-service.ts';
import { apiVersion, storageVersion } from '../maintenance-service.ts';

export interface Page {
  readonly status: number;
  readonly contentType: string;
  readonly text: string;
}

const json = 'application/json';
const plain = 'text/plain; charset=utf-8';
/**
 * The timeout of a health check's linearizable read. A member that cannot reach a quorum must respond before the health
 * checker times out.
 */
const readTimeoutMs = 2_000;

/** Returns undefined for an unknown path. `query` takes etcd's parameters: `serializable=true`, `exclude=NOSPACE`. */
export async function pageOf(
  path: string,
  query: URLSearchParams,
  store: Store,
  raft: MaintainedRaft,
): Promise<Page | undefined> {
  switch (path) {
    case '/health': {
      const problem = await problemOf(query, store, raft);
      const text = JSON.stringify({ health: String(problem === ''), reason: problem });
      return { status: problem === '' ? 200 : 503, contentType: json, text };
    }
    case '/livez':
      return { status: 200, contentType: plain, text: 'ok\n' };
    case '/readyz': {
      const problem = await problemOf(query, store, raft);
      return problem === ''
        ? { status: 200, contentType: plain, text: 'ok\n' }
        : { status: 503, contentType: plain, text: `${problem}\n` };
    }
    case '/version': {
      const text = JSON.stringify({ etcdserver: apiVersion, etcdcluster: storageVersion, storage: storageVersion });
      return { status: 200, contentType: json, text };
    }
    case '/metrics':
      await metrics.refresh();
      return { status: 200, contentType: textContentType, text: metrics.text() + (await etcdMetrics(store, raft)) };
    default:
      return undefined;
  }
}

/** Returns why the member is unhealthy, or an empty string if it is healthy. */
async function problemOf(query: URLSearchParams, store: Store, raft: MaintainedRaft): Promise<string> {
  if (store.usage().alarm !== undefined && !query.getAll('exclude').includes('NOSPACE')) return 'ALARM NOSPACE';
  if (raft.leadership().leaderId === undefined) return 'RAFT NO LEADER';
  if (query.get('serializable') === 'true') return '';
  try {
    await store.linearizable({ timeoutMs: readTimeoutMs });
    return '';
  } catch (error) {
    return `RANGE ERROR:${(error as Error).message}`;
  }
}

/** Returns a subset of etcd's metrics that dashboards and alerts commonly use, filled with the closest equivalents. */
async function etcdMetrics(store: Store, raft: MaintainedRaft): Promise<string> {
  const status = await raft.status();
  const usage = store.usage();
  const isLeader = status.role === 'leader';
  const values: [type: string, name: string, value: number][] = [
    ['gauge', 'etcd_server_has_leader', Number(status.leaderId !== undefined)],
    ['gauge', 'etcd_server_is_leader', Number(isLeader)],
    ['gauge', 'etcd_server_is_learner', Number(status.role === 'learner')],
    ['gauge', 'etcd_server_proposals_committed_total', status.commitIndex],
    ['gauge', 'etcd_server_proposals_applied_total', status.appliedIndex],
    ['gauge', 'etcd_server_quota_backend_bytes', usage.quotaBytes],
    ['gauge', 'etcd_mvcc_db_total_size_in_bytes', Math.max(usage.allocatedBytes, usage.bytes)],
    ['gauge', 'etcd_mvcc_db_total_size_in_use_in_bytes', usage.bytes],
    ['gauge', 'etcd_debugging_mvcc_keys_total', usage.keys],
    ['gauge', 'etcd_debugging_mvcc_current_revision', store.revision],
    ['gauge', 'etcd_debugging_mvcc_compact_revision', store.compactedRevision],
  ];
  return values.map(([type, name, value]) => `# TYPE ${name} ${type}\n${name} ${value}\n`).join('');
}
