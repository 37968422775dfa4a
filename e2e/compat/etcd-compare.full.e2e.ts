/**
 * Runs stock etcdctl against etcd and Trimast, and expects the same output and exit codes. Skipped without etcd's
 * binaries.
 */
import { afterAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { accessOf, compare, findEtcdctl } from './etcd/compare.ts';

const etcdctl = findEtcdctl();
const cluster = new Cluster();

afterAll(() => cluster.destroy());

test.skipIf(etcdctl === undefined)(
  `etcdctl prints the same with Trimast as with etcd${etcdctl === undefined ? ' (skipped: no etcd, etcdctl and etcdutl in TRIMAST_ETCD_BIN or on PATH)' : ''}`,
  async () => {
    await cluster.up('--workers', '0');
    const { differences, compared } = await compare(etcdctl!, await accessOf(cluster));
    expect(compared).toBeGreaterThan(80);
    expect(differences).toEqual([]);
  },
  900_000,
);
