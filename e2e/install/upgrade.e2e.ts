/**
 * Upgrades a cluster of a released version with one command, with pods and under load. The release's sources come from
 * the Git history, so a clone without history cannot run this test.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import type { ConfigMap, Pod } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { RetryingWriter } from '../chaos/support/retrying-writer.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { longestGapMs, tellGaps } from '../support/gaps.ts';
import { hasRelease, Release } from '../support/released.ts';
import { connect } from '../support/writer.ts';

const releases = [
  { released: '8b724f9', encrypts: true },
  { released: 'faf274d', encrypts: false },
];
const settleWrites = 50;
const secretText = 'open sesame';
const encodedSecret = Buffer.from(secretText).toString('base64');
const hasReleased = releases.every(({ released }) => hasRelease(released));

let cluster: Cluster;
let old: Release;
const runOld = (...args: string[]) => old.run(cluster.dir, ...args);

async function startReleased(released: string): Promise<void> {
  cluster = new Cluster();
  old = new Release(released);
  await runOld('up');
}

afterEach(async () => {
  await cluster.destroy();
  old.remove();
});

test.skipIf(!hasReleased).each(releases)(
  'an upgrade from $released under load, with a partial rollback, loses no data and restarts no container',
  async ({ released, encrypts }) => {
    await startReleased(released);
    const client = connect(cluster.kubeconfig);
    await cluster.kubectl('apply -f -', secretAndPods);
    await cluster.kubectl('rollout status deployment/serving --timeout=90s');
    if (!encrypts) expect(hasPlainText()).toBe(true);
    const containers = await runningContainers();
    const writer = new RetryingWriter(cluster.kubeconfig, 'default', 'upgrade', 100);
    try {
      const { acknowledged, acknowledgedAtMs } = writer.history;
      await waitFor('the first writes', async () => acknowledged.length > settleWrites);
      const follower = (await cluster.status()).members.find(({ kind, leader }) => kind === 'master' && !leader)!;
      // Upgrades one of the three masters, and then rolls it back.
      await cluster.must('restart', follower.name);
      const mixed = acknowledged.length;
      await waitFor('writes with two versions', async () => acknowledged.length > mixed + settleWrites);
      await runOld('restart', follower.name);
      // After a crash of the new version, the released version refuses the Raft log until that log is converted.
      const data = join(cluster.dir, 'data', follower.name);
      const logOf = (name: string) => readFileSync(join(cluster.dir, 'logs', `${name}.log`), 'utf8');
      await cluster.must('restart', follower.name);
      await cluster.must('kill', follower.name);
      await expect(runOld('start', follower.name)).rejects.toThrow();
      expect(logOf(follower.name)).toContain('trimast downgrade-log');
      await cluster.must('downgrade-log', data);
      await runOld('start', follower.name);
      await cluster.must('upgrade');
      expect(readdirSync(data).filter((name) => /^(corrupt-|REBUILD)/.test(name))).toEqual([]);
      const mark = acknowledged.length;
      await waitFor('writes after the upgrade', async () => acknowledged.length > mark + settleWrites);
      const history = await writer.stop();
      const gapMs = Math.round(longestGapMs(acknowledgedAtMs));
      console.log(`upgrade: ${acknowledged.length} writes, ${history.retries} retries, longest gap ${gapMs} ms`);
      tellGaps(history, join(cluster.dir, 'logs'));
      expect(history.failures).toEqual([]);
      // Checks that no master logged a failed leadership transfer.
      for (const { name } of (await cluster.status()).members.filter(({ kind }) => kind === 'master'))
        expect(logOf(name)).not.toContain('leadership transfer failed');
      const { items } = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
      const present = new Set(items.map((item) => item.metadata?.name));
      expect(acknowledged.filter((name) => !present.has(name))).toEqual([]);
      expect(await runningContainers()).toEqual(containers);
      expect(await cluster.kubectl('get secret kept -o jsonpath={.data.word}')).toBe(encodedSecret);
      await waitFor('what was stored in plain text is encrypted', async () => {
        const { kinds } = JSON.parse(await cluster.must('encryption', 'status', '-o', 'json'));
        return kinds[0]?.objects > 0 && kinds[0].toDo === 0 && !kinds[0].forms['no encryption'];
      });
      await waitFor('no master has its plain text on disk', async () => !hasPlainText(), 60_000);
    } finally {
      await writer.stop();
      client.close();
    }
  },
  400_000,
);

function hasPlainText(): boolean {
  const cwd = join(cluster.dir, 'data');
  const masters = readdirSync(cwd).filter((name) => name.startsWith('master-'));
  return spawnSync('grep', ['-rqaF', '-e', secretText, '-e', encodedSecret, ...masters], { cwd }).status === 0;
}

async function runningContainers(): Promise<string[]> {
  const { items } = await cluster.json<{ items: Pod[] }>('get pods -l app=serving');
  return items.flatMap(({ status }) => (status?.containerStatuses ?? []).map(({ containerID }) => containerID!)).sort();
}

const secretAndPods = `
apiVersion: v1
kind: Secret
metadata: {name: kept}
stringData: {word: ${secretText}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: serving}
spec:
  replicas: 4
  selector: {matchLabels: {app: serving}}
  template:
    metadata: {labels: {app: serving}}
    spec:
      containers:
        - name: web
          image: trimast.local/busybox
          command: [httpd, -f, -p, '8080']
`;
