/**
 * Tests the dashboard in a real browser: sign-in, lists during a master failure, access restrictions and HTML escaping.
 */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Route } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriers, barriersEverywhere, keepPicture, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';
import { expectProblem } from '../support/problems.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let ui: string;

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '0', '--hollow', '3');
  browser = await openBrowser();
  ({ ui } = JSON.parse(await cluster.must('status', '-o', 'json')));
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

const linkOf = async () => (await cluster.must('ui', '--no-open')).trim();

const signedIn = () => signIn(browser, cluster);

const apply = (object: object) => cluster.kubectl('apply -f -', JSON.stringify(object));

const web = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', labels: { app: 'web' } },
  spec: {
    replicas: 3,
    selector: { matchLabels: { app: 'web' } },
    template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'main', image: 'busybox' }] } },
  },
};

test('a "trimast ui" link signs in only once, and the first page is under 100 kB and shows the leader', async () => {
  const link = await linkOf();
  const page = await (await browser.newContext()).newPage();
  let bytes = 0;
  const asked = new Set<string>();
  page.on('requestfinished', async (request) => {
    // Repeated polling requests do not count towards the size of the first page.
    const name = `${request.method()} ${request.url()}`;
    if (asked.has(name)) return;
    asked.add(name);
    const { responseBodySize, responseHeadersSize } = await request.sizes();
    bytes += responseBodySize + responseHeadersSize;
  });
  await page.goto(link);
  const leader = (await cluster.leader()).name;
  await expect.poll(() => page.getByRole('listitem').filter({ hasText: 'leader' }).textContent()).toContain(leader);
  expect(page.url()).toBe(ui);
  expect(bytes).toBeLessThan(100_000);
  console.log(`first page: ${bytes} bytes, ${await page.evaluate(() => Math.round(performance.now()))} ms`);
  const second = await (await browser.newContext()).newPage();
  await second.goto(link);
  await expect.poll(() => second.getByRole('alert').textContent()).toContain('has been used');
  await Promise.all([page, second].map((one) => one.context().close()));
});

test('the masters page reports a failover, and shows the killed master as unreachable and later as an up-to-date follower', async () => {
  const page = await signedIn();
  await page.getByRole('link', { name: 'Masters and nodes' }).click();
  const before = (await cluster.leader()).name;
  const master = (name: string) => page.getByRole('heading', { name });
  await expect.poll(() => master(before).textContent()).toContain('leader');
  await cluster.must('kill', before);
  await expect.poll(() => page.getByText(`took over from ${before}`).count()).toBeGreaterThan(0);
  await expect.poll(() => master(before).textContent()).toContain('unreachable');
  await cluster.must('up');
  await expect.poll(() => master(before).textContent()).toContain('follower');
  await expect.poll(() => page.getByText('up to date').count()).toBe(3);
  await page.context().close();
});

test('a failed add-on appears in status, doctor, the metric and the overview until it is corrected', async () => {
  const page = await signedIn();
  const file = join(cluster.dir, 'settings.json');
  const enableWith = (data: object) => {
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data }));
    return cluster.must('addon', 'enable', 'settings', '-f', file, '--no-wait');
  };
  const failed = { kind: 'addon-failed', text: 'add-on settings has failed' };
  await enableWith({ 'not a key': 'a' });
  await expectProblem(cluster, page, failed, true);
  await enableWith({ key: 'a' });
  await expectProblem(cluster, page, failed, false);
  await page.context().close();
});

test('sign-in with a link succeeds although requests during the page load fail once with a connection reset', async () => {
  const page = await (await browser.newContext()).newPage();
  const rights = '/apis/authorization.k8s.io/v1/selfsubjectrulesreviews';
  const script = '/ui/assets/main-*.js';
  const paths = ['/ui/session', '/apis', rights, '/api/v1/namespaces', script];
  const broken: string[] = [];
  for (const path of paths) {
    const breakOnce = (route: Route) => {
      broken.push(path);
      return route.abort('connectionreset');
    };
    await page.route(new URL(path, ui).href, breakOnce, { times: 1 });
  }
  await page.goto(await linkOf());
  await page.getByRole('heading', { name: 'Masters' }).waitFor();
  await page.getByRole('link', { name: 'Pods', exact: true }).waitFor();
  expect(broken.sort()).toEqual(paths.sort());
  // The placeholder that was shown before the first response is gone.
  expect(await page.getByRole('banner').count()).toBe(1);
  await page.context().close();
});

test('a signed-in user sees the cluster before any script runs', async () => {
  const page = await signedIn();
  const scripts = '**/ui/assets/*';
  await page.route(scripts, (route) => route.abort());
  const nodes = page.getByRole('heading', { name: 'Nodes' });
  // Retries, because a busy server may send the page without the prerendered content.
  await expect.poll(async () => (await page.goto(ui)) && nodes.count(), { timeout: 30_000 }).toBe(1);
  expect(await page.getByRole('listitem').filter({ hasText: 'leader' }).count()).toBe(1);
  await page.context().close();
});

test('a list keeps updating when the master that serves it is killed', async () => {
  const page = await signedIn();
  await apply(web);
  await page.getByRole('link', { name: 'Pods', exact: true }).click();
  const rows = page.getByRole('grid').getByRole('row').filter({ hasText: 'web-' });
  await expect.poll(() => rows.count()).toBe(3);
  await page.evaluate(() => Object.assign(globalThis, { sameDocument: true }));
  const serving = await page.evaluate<string>("fetch('/debug/status').then((r) => r.json()).then(({ name }) => name)");
  await cluster.must('kill', serving);
  await cluster.kubectl('scale deployment/web --replicas=5');
  await expect.poll(() => rows.count()).toBe(5);
  await expect.poll(() => page.getByRole('status').first().textContent()).toBe('Live');
  expect(await page.evaluate(() => 'sameDocument' in globalThis)).toBe(true);
  await cluster.must('up');
  await page.context().close();
});

test('filters are stored in the URL and survive a reload', async () => {
  const page = await signedIn();
  await page.goto(`${ui}list/pods?labels=app%3Dweb`);
  const rows = page.getByRole('grid').getByRole('row').filter({ hasText: 'web-' });
  await expect.poll(() => rows.count()).toBe(5);
  await page.keyboard.press('/');
  await page.keyboard.type('no such pod');
  await expect.poll(() => page.getByText('Nothing matches the filters.').isVisible()).toBe(true);
  await page.goto(page.url());
  await expect.poll(() => page.getByText('Nothing matches the filters.').isVisible()).toBe(true);
  await page.getByRole('searchbox', { name: 'Find in this list' }).fill('');
  await page.getByRole('grid').focus();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await expect.poll(() => page.getByRole('heading', { name: 'Details' }).isVisible()).toBe(true);
  await page.context().close();
});

test('pages pass the accessibility checks in light mode, dark mode and on a small screen', async () => {
  const spec = { selector: { app: 'web' }, ports: [{ port: 80 }] };
  await apply({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec });
  const page = await signedIn();
  const views = [
    ['overview', '', 'follower'],
    ['cluster', 'cluster', 'Backups'],
    ['list', 'list/pods', 'web-'],
    ['object', 'object/deployments.apps/default/web', 'Minimum replicas available'],
    ['yaml', 'object/deployments.apps/default/web?tab=yaml', 'YAML'],
    ['reach', 'object/services/default/web?tab=reach', '5 of 5 endpoints are ready'],
    ['ports', 'object/services/default/web?tab=ports', 'kubectl port-forward'],
  ] as const;
  for (const [name, path, landmark] of views) {
    await page.goto(ui + path);
    await expect.poll(() => page.getByRole('status').first().textContent()).toBe('Live');
    await page.getByText(landmark).first().waitFor();
    expect(await barriersEverywhere(page, name)).toEqual([]);
  }
  await page.context().close();
});

test('a keyboard-only user can find a Service by part of its name and check its connectivity', async () => {
  const page = await signedIn();
  await page.keyboard.press('Control+k');
  await page.keyboard.type('we');
  const found = page.getByRole('option', { name: 'web Service in default' });
  await found.waitFor();
  while ((await found.getAttribute('aria-selected')) !== 'true') await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'web', exact: true }).waitFor();
  const tab = page.getByRole('link', { name: 'Connectivity' });
  await tab.waitFor();
  const isThere = async () => (await page.evaluate('document.activeElement?.textContent')) === 'Connectivity';
  // Focus has moved to the new page, so a few Tab presses reach the link.
  for (let steps = 0; steps < 12 && !(await isThere()); steps++) await page.keyboard.press('Tab');
  expect(await isThere()).toBe(true);
  await page.keyboard.press('Enter');
  await page.getByLabel('From pod').waitFor();
  await page.getByLabel('From pod').press('Enter');
  await page.getByText('The connection reaches the Service.').waitFor();
  await page.context().close();
});

test('object content is rendered as text, never as HTML', async () => {
  const hostile = '<img src=x onerror="globalThis.hurt=1"><script>globalThis.hurt=1</script>';
  const column = { name: 'Text', type: 'string', jsonPath: '.spec.text' };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await apply({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'boats.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'boats', singular: 'boat', kind: 'Boat' },
      versions: [{ name: 'v1', served: true, storage: true, schema, additionalPrinterColumns: [column] }],
    },
  });
  await cluster.kubectl('wait --for=condition=Established crd/boats.example.com');
  const status = { conditions: [{ type: 'Ready', status: 'False', message: hostile }] };
  const metadata = { name: 'b1', annotations: { note: hostile } };
  await apply({ apiVersion: 'example.com/v1', kind: 'Boat', metadata, spec: { text: hostile }, status });
  const lastTimestamp = new Date().toISOString().replace(/\.\d+/, '');
  const involvedObject = { apiVersion: 'example.com/v1', kind: 'Boat', namespace: 'default', name: 'b1' };
  const event = { apiVersion: 'v1', kind: 'Event', metadata: { name: 'b1' }, type: 'Warning', reason: 'Leak' };
  await apply({ ...event, involvedObject, message: hostile, lastTimestamp, count: 1 });
  const page = await signedIn();
  for (const path of ['', 'list/boats.example.com', 'object/boats.example.com/default/b1']) {
    await page.goto(ui + path);
    await expect.poll(() => page.getByText(hostile, { exact: true }).count()).toBeGreaterThan(0);
  }
  await page.getByRole('link', { name: 'YAML' }).click();
  await expect.poll(() => page.getByLabel('YAML').inputValue()).toContain('globalThis.hurt');
  await page.goto(`${ui}object/pods/default/${encodeURIComponent(hostile)}`);
  await expect.poll(() => page.getByRole('heading', { name: hostile }).count()).toBe(1);
  expect(await page.evaluate(() => 'hurt' in globalThis)).toBe(false);
  await page.context().close();
});

test('a user with access to one namespace sees only that namespace, and no request of the dashboard is refused', async () => {
  await cluster.kubectl('create namespace shop');
  await cluster.kubectl('create serviceaccount visitor -n shop');
  await cluster.kubectl('create rolebinding visitor --clusterrole=view --serviceaccount=shop:visitor -n shop');
  await cluster.kubectl('create configmap greeting --from-literal=a=b -n shop');
  const account = '/api/v1/namespaces/shop/serviceaccounts/visitor/token';
  const request = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: {} };
  const { status } = JSON.parse(await cluster.kubectl(`create --raw ${account} -f -`, JSON.stringify(request)));
  const page = await (await browser.newContext()).newPage();
  await page.goto(ui);
  await page.getByLabel('Token').fill(status.token);
  expect(await page.getByRole('banner').count()).toBe(0);
  const refused: string[] = [];
  await keepPicture(page, 'sign-in');
  expect(await barriers(page)).toEqual([]);
  page.on('response', (response) => {
    if (response.status() >= 400) refused.push(`${response.status()} ${response.url()}`);
  });
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name: 'ConfigMaps' }).click();
  await expect.poll(() => page.getByRole('link', { name: 'greeting' }).count()).toBe(1);
  expect(await page.getByLabel('Namespace').locator('option').allTextContents()).toEqual(['shop']);
  for (const hidden of ['Nodes', 'Secrets']) expect(await page.getByRole('link', { name: hidden }).count()).toBe(0);
  expect(refused).toEqual([]);
  expect(await page.evaluate('document.cookie')).toBe('');
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Token').waitFor();
  await page.context().close();
});

test('a page of another origin can neither frame the dashboard nor forge requests', async () => {
  const page = await signedIn();
  const server = createServer((_, response) => {
    response.setHeader('content-type', 'text/html');
    response.end(`<iframe src="${ui}"></iframe>`);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const other = await page.context().newPage();
    await other.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    expect(other.frames()[1]?.url()).toMatch(/^chrome-error:/);
    const namespaces = new URL('/api/v1/namespaces', ui).href;
    await other.evaluate(async (url) => {
      // Sends a body without a content type, because that causes no CORS preflight and the API server accepts such
      // bodies.
      const body = new Blob([JSON.stringify({ metadata: { name: 'forged' } })]);
      await fetch(url, { method: 'POST', mode: 'no-cors', credentials: 'include', body }).catch(() => undefined);
    }, namespaces);
    expect((await cluster.tryKubectl(['get', 'namespace', 'forged'])).code).toBe(1);
  } finally {
    server.close();
    await page.context().close();
  }
});
