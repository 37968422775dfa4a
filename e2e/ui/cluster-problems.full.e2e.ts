/** Causes real problems, and tests that `status`, `doctor`, the metric and the dashboard show them until they end. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';
import { masterServices } from '../support/master-service.ts';
import { expectProblem } from '../support/problems.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let page: Page;
const slowly = { timeout: 120_000, interval: 1_000 };

async function kindsInStatus(): Promise<string[]> {
  const { problems } = JSON.parse(await cluster.must('status', '-o', 'json')) as { problems: { kind: string }[] };
  return problems.map(({ kind }) => kind);
}

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '0', '--hollow', '1');
  browser = await openBrowser();
  page = await signIn(browser, cluster);
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

test("a node's HostProblem condition is shown until it is removed", async () => {
  // A hollow node has no host, so the test writes the condition.
  const node = (await cluster.kubectl('get nodes -o name')).trim();
  const patch = (condition: object) =>
    cluster.kubectl(
      `patch ${node} --subresource=status -p ${JSON.stringify({ status: { conditions: [{ type: 'HostProblem', ...condition }] } })}`,
    );
  const stale = { kind: 'network-rules-stale', text: '<b>rules-refused</b>' };
  await patch({ status: 'True', reason: 'NetworkRulesStale', message: stale.text });
  await expectProblem(cluster, page, stale, true);
  await patch({ $patch: 'delete' });
  await expectProblem(cluster, page, stale, false);
});

test('a stopped master is counted, and without a quorum status and doctor still list the problems', async () => {
  // A cluster serves the kind Addon only after its first add-on.
  const manifest = join(cluster.dir, 'first-addon.json');
  const metadata = { namespace: 'default', name: 'first' };
  writeFileSync(manifest, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata }));
  await cluster.must('addon', 'enable', 'first', '-f', manifest);
  const addon = { apiVersion: 'addons.trimast.io/v1', kind: 'Addon', metadata: { name: 'unknown' }, spec: {} };
  await cluster.kubectl('create -f -', JSON.stringify(addon));
  await cluster.must('kill', 'master-3');
  await expect
    .poll(() => cluster.kubectl('get --raw /metrics').catch(String), slowly)
    .toContain('trimast_problems{kind="master-unreachable",severity="warning"} 1');
  await page.getByText('master master-3 does not respond').waitFor(slowly);
  await page.getByText('add-on unknown has failed').waitFor(slowly);
  expect(await barriersEverywhere(page, 'cluster-problems')).toEqual([]);

  await cluster.must('kill', 'master-2');
  await expect.poll(kindsInStatus, slowly).toContain('no-leader');
  const status = await cluster.trimast('status');
  expect(status).toMatchObject({ code: 0, stderr: expect.stringContaining('certificates could not be checked') });
  expect(status.stderr).toContain('add-on unknown has failed');
  const doctor = await cluster.trimast('doctor');
  expect(doctor.stdout).toMatch(/failure +members +no master that answers[\s\S]*warning +addons +add-on unknown/);
  expect(doctor.code).toBe(1);
  await page
    .getByText(/could not be checked/)
    .first()
    .waitFor(slowly);
  await cluster.must('up');
  await cluster.kubectl('delete addon unknown');
  await expect.poll(kindsInStatus, slowly).not.toContain('master-unreachable');
});

test('a store above 80 % of its quota is shown until the quota is raised', async () => {
  const [master] = await masterServices(cluster);
  const data = { text: 'x'.repeat(2 ** 20 - 1_000) };
  const items = Array.from({ length: 17 }, () => {
    return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: 'large-' }, data };
  });
  await cluster.kubectl('create -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  const { stateBytes } = JSON.parse(await cluster.kubectl('get --raw /debug/status'));
  const nearlyFull = { kind: 'store-nearly-full', text: 'master-1: store nearly full' };
  const { name, configFile, start } = master!;
  await cluster.must('stop', name);
  const config = { ...JSON.parse(readFileSync(configFile, 'utf8')), storeQuotaBytes: Math.round(stateBytes / 0.9) };
  writeFileSync(configFile, JSON.stringify(config));
  const limited = start();
  await expectProblem(cluster, page, nearlyFull, true);
  limited.kill('SIGTERM');
  await once(limited, 'exit');
  // `start` writes the configuration again, with the default quota.
  await cluster.must('start', name);
  await expectProblem(cluster, page, nearlyFull, false);
});
