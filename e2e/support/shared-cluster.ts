/** One cluster of three masters without workers, shared by test files that only use the API. */
import { beforeAll, inject } from 'vitest';
import { Cluster } from './cluster.ts';

/**
 * Returns the shared cluster. Must be called at the top of a test file. The first file that calls it starts the
 * cluster, and the global teardown removes the cluster. A file must not stop members, must use object names of its own,
 * and must remove webhooks and policy bindings that it adds.
 */
export function sharedCluster(): Cluster {
  const cluster = new Cluster(inject('sharedClusterDirectory'));
  beforeAll(() => cluster.up('--masters', '3', '--workers', '0'));
  return cluster;
}
