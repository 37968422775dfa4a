/**
 * Tests a page that a pod serves through the API server, in the browser of an administrator who is signed in to the
 * dashboard.
 */
import { once } from 'node:events';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let page: Page;

const path = '/api/v1/namespaces/default/pods/page:8080/proxy/';
const html = `<body><script>
const attempt = (run) => run().catch(() => 'refused');
const whoAmI = { method: 'POST', credentials: 'include', headers: { 'content-type': 'application/json' }, body: '{}' };
Promise.all([
  attempt(async () => (await (await fetch('/apis/authentication.k8s.io/v1/selfsubjectreviews', whoAmI)).json()).status.userInfo.username),
  attempt(async () => (await (await fetch('/ui/session')).json()).signedIn),
  attempt(async () => (await fetch('data')).text()),
  attempt(async () => localStorage.length),
  attempt(async () => typeof navigator.serviceWorker),
]).then(([user, session, data, storage, workers]) => {
  document.body.innerHTML = '<output>' + JSON.stringify({ user, session, data, storage, workers }) + '</output>';
});
</script></body>`;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  await cluster.kubectl('create role public-page --verb=get --resource=pods/proxy');
  await cluster.kubectl('create rolebinding public-page --role=public-page --group=system:unauthenticated');
  const container = {
    name: 'main',
    image: 'trimast.local/busybox',
    env: [{ name: 'PAGE', value: html }],
    command: ['sh', '-c', 'mkdir /p; echo "$PAGE" > /p/index.html; printf own > /p/data; exec httpd -f -p 8080 -h /p'],
    readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
  };
  const spec = { terminationGracePeriodSeconds: 0, containers: [container] };
  await cluster.kubectl(
    'apply -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'page' }, spec }),
  );
  await cluster.kubectl('wait --for=condition=Ready pod/page --timeout=120s');
  browser = await openBrowser();
  page = await signIn(browser, cluster);
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

async function outcomeAt(origin: string): Promise<unknown> {
  const tab = await page.context().newPage();
  await tab.goto(`${origin}${path}`);
  return JSON.parse((await tab.locator('output').textContent())!);
}

test("a pod's page that is served from the dashboard's origin runs, but cannot use the session, browser storage or web workers", async () => {
  expect(await outcomeAt(new URL(page.url()).origin)).toMatchObject({
    user: 'refused',
    session: 'refused',
    storage: 'refused',
    workers: 'refused',
  });
  await page.reload();
  await page.getByRole('heading', { name: 'Masters' }).waitFor();
});

test("behind kubectl proxy, a pod's page works as in Kubernetes and gets no session", async () => {
  const proxy = cluster.spawnKubectl(['proxy', '--port=0']);
  onTestFinished(() => void proxy.kill());
  const [line] = await once(proxy.stdout, 'data');
  const origin = `http://${/127\S+/.exec(String(line))![0]}`;
  // Cookies are not bound to a port: a browser may send the session to any port of the same host.
  const cookies = await page.context().cookies();
  await page.context().addCookies(cookies.map((cookie) => ({ ...cookie, domain: '127.0.0.1' })));
  expect(await outcomeAt(origin)).toMatchObject({ session: false, data: 'own', storage: 0 });
});
