/** Tests how the dashboard explains the state of real containers and broken workloads. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';
import { problemRows } from '../support/problems.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let ui: string;
let page: Page;
const patience = { timeout: 120_000 };

function container(name: string, script: string, more: object = {}) {
  return {
    name,
    image: 'trimast.local/busybox',
    imagePullPolicy: 'IfNotPresent',
    command: ['sh', '-c', script],
    ...more,
  };
}

function workload(name: string, pod: object, { kind = 'Deployment', replicas = 1 } = {}) {
  const labels = { app: name };
  const spec = { containers: [container('main', 'sleep 1000')], terminationGracePeriodSeconds: 1, ...pod };
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

const failsOnce =
  'test -e /state/ran && exec sleep 1000; touch /state/ran; echo -n "no database" >/dev/termination-log; exit 3';
const restarted = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'restarted' },
  spec: {
    volumes: [{ name: 'state', emptyDir: {} }],
    initContainers: [container('prepare', 'true')],
    containers: [
      container('main', failsOnce, {
        env: [{ name: 'MODE', value: '<b>fast</b>' }],
        volumeMounts: [{ name: 'state', mountPath: '/state' }],
        resources: { requests: { cpu: '10m', memory: '16Mi' }, limits: { memory: '64Mi' } },
      }),
    ],
  },
};
const probe = { exec: { command: ['sh', '-c', 'echo cache is cold; exit 1'] }, periodSeconds: 5 };
const mounting = { containers: [container('main', 'sleep 1000', { volumeMounts: [{ name: 'v', mountPath: '/v' }] })] };
const broken = [
  workload('mount', { ...mounting, volumes: [{ name: 'v', configMap: { name: 'absent' } }] }, { replicas: 3 }),
  workload('probe', { containers: [container('main', 'sleep 1000', { readinessProbe: probe })] }),
  workload('init', { initContainers: [container('wait', 'echo waiting for the database; sleep 1000')] }),
  workload('rejected', { serviceAccountName: 'absent' }),
  workload('rejected-set', { serviceAccountName: 'absent' }, { kind: 'StatefulSet' }),
];

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  await cluster.kubectl(
    'apply -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [restarted, ...broken] }),
  );
  browser = await openBrowser();
  ({ ui } = JSON.parse(await cluster.must('status', '-o', 'json')));
  page = await signIn(browser, cluster);
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

const look = async (name: string) => expect(await barriersEverywhere(page, name)).toEqual([]);
const problems = () => page.getByRole('region', { name: 'Problems' });

test.each([
  ['deployments.apps/default/mount', 'A volume cannot be mounted', /absent/],
  ['deployments.apps/default/probe', 'running but not ready', /Readiness probe failed: cache is cold/],
  ['deployments.apps/default/rejected', 'Pods cannot be created', /absent/],
  ['statefulsets.apps/default/rejected-set', 'Pods cannot be created', /absent/],
])('the page of %s shows one problem with its cause', async (path, text, detail) => {
  await page.goto(`${ui}object/${path}`);
  await problems().getByText(detail).waitFor(patience);
  await expect.poll(() => problems().getByRole('listitem').allTextContents()).toEqual([expect.stringContaining(text)]);
});

test("a workload's page names its unfinished init container, and the Logs tab shows that container's log", async () => {
  await page.goto(`${ui}object/deployments.apps/default/init`);
  await problems().getByText('Init container wait has not finished.').waitFor(patience);
  await look('init');
  await page.getByRole('link', { name: 'Logs', exact: true }).click();
  await page.getByRole('log').getByText('waiting for the database').waitFor();
});

test("the page of a running pod shows its container's last exit, limits and usage", async () => {
  await page.goto(`${ui}object/pods/default/restarted`);
  const main = page.getByRole('region', { name: 'Container main' });
  await main.getByText('Running, ready').waitFor(patience);
  await main.getByText(/^exit code 3, .* ago$/).waitFor(patience);
  await main.getByText('no database', { exact: true }).waitFor();
  await main.getByRole('row', { name: /^Memory \d+[KM]i \(\d+% of limit\) 16Mi 64Mi$/ }).waitFor(patience);
  await main.locator('summary').press('Enter');
  await main.getByText('MODE=<b>fast</b>').waitFor();
  await page.getByRole('region', { name: 'Container prepare' }).getByText('exit code 0').waitFor();
  await main.scrollIntoViewIfNeeded();
  await look('containers');
  await page.getByRole('link', { name: 'YAML' }).click();
  await expect.poll(() => page.getByRole('textbox', { name: 'Status' }).inputValue()).toContain('exitCode: 3');
});

test('the list of pods shows CPU and memory usage', async () => {
  await page.goto(`${ui}list/pods?namespace=default&sort=-Memory`);
  await page.getByRole('row', { name: /restarted .* \d+m \d+[KM]i$/ }).waitFor(patience);
  expect(await page.getByRole('row').last().textContent()).not.toMatch(/[KM]i$/);
  await look('usage');
});

test('the overview has one row per broken workload', async () => {
  await page.goto(`${ui}?namespace=default`);
  const rows = problemRows(page);
  await rows.getByText(/^3 pods: /).waitFor(patience);
  const listed = (await rows.getByRole('link').allTextContents()).filter((name) => name !== 'restarted');
  expect(listed.sort()).toEqual(['init', 'mount', 'probe', 'rejected', 'rejected-set']);
  expect(await rows.filter({ hasText: 'probe' }).textContent()).toContain('cache is cold');
  await look('problems');
});

test("a workload's page stops showing a problem once its cause is fixed", async () => {
  await page.goto(`${ui}object/deployments.apps/default/mount`);
  await problems().waitFor();
  await cluster.kubectl('create configmap absent');
  await page.getByText('Minimum replicas available').waitFor(patience);
  await problems().waitFor({ state: 'detached' });
});
