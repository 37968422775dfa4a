/**
 * Tests everyday dashboard tasks. A task that runs through `task` may take at most four steps from the object's page.
 */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let ui: string;
let page: Page;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--hollow', '2');
  browser = await openBrowser();
  ({ ui } = JSON.parse(await cluster.must('status', '-o', 'json')));
  await apply(web);
  page = await signedIn();
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

type Step = () => Promise<unknown>;

/** Runs the steps of a task. The type limits an everyday task to four steps. */
async function task(...steps: readonly [Step, Step?, Step?, Step?]): Promise<void> {
  for (const step of steps) await step?.();
}

const signedIn = () => signIn(browser, cluster);

const web = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web', labels: { app: 'web' } },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      spec: {
        containers: [
          { name: 'main', image: 'shop:1' },
          { name: 'side', image: 'log:1' },
        ],
      },
    },
  },
};

const apply = (object: object) => cluster.kubectl('apply -f -', JSON.stringify(object));
const read = (what: string, path: string) => cluster.kubectl(`get ${what} -o jsonpath={${path}}`);
const images = () => read('deployment/web', '.spec.template.spec.containers[*].image');
const open = (path: string, from = page) => from.goto(`${ui}object/${path}`);
const button = (name: string, within: Page | Locator = page) => within.getByRole('button', { name, exact: true });
const dialog = (from = page) => from.getByRole('dialog');

const look = async (name: string) => expect(await barriersEverywhere(page, name)).toEqual([]);

test('scales a Deployment', async () => {
  await open('deployments.apps/default/web');
  await task(
    () => button('Scale').click(),
    () => dialog().getByRole('spinbutton', { name: 'Replicas' }).fill('3'),
    () => page.keyboard.press('Enter'),
  );
  await expect.poll(() => read('deployment/web', '.spec.replicas')).toBe('3');
});

test('previews and performs a rollback', async () => {
  await cluster.kubectl('set image deployment/web main=shop:2');
  await cluster.kubectl('rollout status deployment/web');
  await open('deployments.apps/default/web');
  await task(
    () => button('Roll back').click(),
    () => dialog().getByText('image: shop:1').waitFor(),
    () => button('Roll back', dialog()).click(),
  );
  await expect.poll(images).toBe('shop:1 log:1');
});

test('undoes only the last change', async () => {
  await cluster.kubectl('set image deployment/web main=shop:3');
  await cluster.kubectl('rollout status deployment/web');
  await open('deployments.apps/default/web');
  await task(
    () => button('Undo').click(),
    () => dialog().getByText('image: shop:3').waitFor(),
    () => button('Undo', dialog()).click(),
  );
  await expect.poll(images).toBe('shop:1 log:1');
  expect(await read('deployment/web', '.spec.replicas')).toBe('3');
});

test('when two users save the same object, both changes are kept or the second user sees the conflict', async () => {
  const second = await signedIn();
  const pages = [page, second];
  const text = (one: Page) => one.getByRole('textbox', { name: 'YAML' });
  const write = async (one: Page, from: string, to: string) => {
    await expect.poll(() => text(one).inputValue()).toContain(from);
    await text(one).fill((await text(one).inputValue()).replace(from, to));
  };
  const save = async (one: Page) => {
    await button('Save', one).click();
    await button('Save', dialog(one)).click();
    await dialog(one).waitFor({ state: 'detached' });
  };
  for (const one of pages) await open('deployments.apps/default/web?tab=yaml', one);
  await write(page, 'image: shop:1', 'image: shop:4');
  await write(second, 'image: log:1', 'image: log:4');
  for (const one of pages) await save(one);
  expect(await images()).toBe('shop:4 log:4');

  for (const one of pages) await open('deployments.apps/default/web?tab=yaml', one);
  await write(page, 'image: shop:4', 'image: shop:5');
  await write(second, 'image: shop:4', 'image: shop:6');
  await save(page);
  await button('Save', second).click();
  await dialog(second).getByText('Someone else also changed these fields').waitFor();
  await dialog(second).getByText('image: shop:5').waitFor();
  expect(await images()).toBe('shop:5 log:4');
  await second.context().close();
});

test('shows a validation error at its YAML line', async () => {
  await open('deployments.apps/default/web?tab=yaml');
  const text = page.getByRole('textbox', { name: 'YAML' });
  await expect.poll(() => text.inputValue()).toContain('IfNotPresent');
  const wrong = (await text.inputValue()).replace('IfNotPresent', 'Sometimes');
  await text.fill(wrong);
  await button('Save').click();
  await dialog().getByRole('alert').getByText('Unsupported value: "Sometimes"').waitFor();
  await look('refusal');
  await page.keyboard.press('Escape');
  const line = wrong.split('\n').findIndex((one) => one.includes('Sometimes')) + 1;
  await button(`Line ${line}`).waitFor();
});

test('changes a Secret value without revealing it, and preserves the other values exactly', async () => {
  const bytes = Buffer.from([0, 255, 13, 10]).toString('base64');
  const password = Buffer.from('tiger').toString('base64');
  await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'keys' }, data: { password, bytes } });
  await open('secrets/default/keys');
  await task(
    () => page.getByRole('textbox', { name: 'password' }).fill('lion'),
    () => button('Save').click(),
    () => dialog().getByText('hidden, changed').waitFor(),
    () => button('Save', dialog()).click(),
  );
  const data = async () => JSON.parse(await read('secret/keys', '.data'));
  await expect.poll(data).toEqual({ password: Buffer.from('lion').toString('base64'), bytes });
  const shown = await page.locator('body').innerHTML();
  for (const secret of ['tiger', password, bytes]) expect(shown).not.toContain(secret);
});

test('creates a Deployment with a Service of the same name', async () => {
  await task(
    () => button('Create').click(),
    async () => {
      await dialog().getByRole('textbox', { name: 'Name' }).fill('shop');
      await dialog().getByRole('textbox', { name: 'Image' }).fill('shop:1');
      await dialog().getByRole('spinbutton', { name: 'Port' }).fill('80');
    },
    () => button('Create', dialog()).click(),
  );
  await page.getByRole('heading', { name: 'shop', exact: true }).waitFor();
  expect(await read('service/shop', '.spec.ports[0].port')).toBe('80');
  await cluster.kubectl('rollout status deployment/shop');
});

test('restart replaces all pods of a Deployment', async () => {
  const pods = () => cluster.kubectl('get pods -l app=web -o name --field-selector status.phase=Running');
  const before = (await pods()).trim().split('\n');
  await open('deployments.apps/default/web');
  await task(
    () => button('Restart').click(),
    () => button('Restart', dialog()).click(),
  );
  await page.getByText('Restarting web.').waitFor();
  await cluster.kubectl('rollout status deployment/web');
  const after = (await pods()).trim().split('\n');
  expect(after.filter((pod) => before.includes(pod))).toEqual([]);
});

test('pauses and resumes a rollout', async () => {
  const paused = () => read('deployment/web', '.spec.paused');
  await open('deployments.apps/default/web');
  await task(
    () => button('Pause rollout').click(),
    () => dialog().getByText('not rolled out until you resume').waitFor(),
    () => button('Pause', dialog()).click(),
  );
  await expect.poll(paused).toBe('true');
  await task(
    () => button('Resume rollout').click(),
    () => button('Resume', dialog()).click(),
  );
  await expect.poll(paused).toBe('');
  await button('Pause rollout').waitFor();
});

test('the scale dialog warns when an autoscaler manages the replicas', async () => {
  await cluster.kubectl('autoscale deployment/web --min=2 --max=5 --cpu-percent=80');
  await open('deployments.apps/default/web');
  await button('Scale').click();
  await dialog().getByText('keeps the workload between 2 and 5 replicas').waitFor();
  await look('autoscaled');
  await page.keyboard.press('Escape');
  await cluster.kubectl('delete hpa/web');
});

test('suspends, resumes and triggers a CronJob', async () => {
  const suspended = () => read('cronjob/backup', '.spec.suspend');
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'busybox' }] } };
  const spec = { schedule: '0 0 1 1 *', suspend: false, jobTemplate: { spec: { template } } };
  await apply({ apiVersion: 'batch/v1', kind: 'CronJob', metadata: { name: 'backup' }, spec });
  await open('cronjobs.batch/default/backup');
  await task(
    () => button('Suspend').click(),
    () => button('Suspend', dialog()).click(),
  );
  await expect.poll(suspended).toBe('true');
  await task(
    () => button('Resume').click(),
    () => button('Resume', dialog()).click(),
  );
  await expect.poll(suspended).toBe('false');
  await task(
    () => button('Run now').click(),
    () => button('Run now', dialog()).click(),
  );
  await page.getByRole('heading', { name: /^backup-/ }).waitFor();
  expect(await read('jobs', '.items[*].metadata.ownerReferences[*].name')).toBe('backup');
});

test('cordons and uncordons a node', async () => {
  const cordoned = () => read('node/hollow-2', '.spec.unschedulable');
  await open('nodes/hollow-2');
  await task(
    () => button('Cordon').click(),
    () => button('Cordon', dialog()).click(),
  );
  await expect.poll(cordoned).toBe('true');
  await task(
    () => button('Uncordon').click(),
    () => button('Uncordon', dialog()).click(),
  );
  await expect.poll(cordoned).toBe('');
});

test('restores a deleted object from its page and from the list', async () => {
  const greeting = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'greeting' }, data: { text: 'hello' } };
  const text = () => read('configmap/greeting', '.data.text').catch(() => 'gone');
  await apply(greeting);
  await open('configmaps/default/greeting');
  await task(
    () => button('Delete').click(),
    () => button('Delete', dialog()).click(),
  );
  await expect.poll(text).toBe('gone');
  await task(
    () => button('Restore').click(),
    () => dialog().getByText('text: hello').waitFor(),
    () => button('Restore', dialog()).click(),
  );
  await expect.poll(text).toBe('hello');
  await cluster.kubectl('delete configmap/greeting');
  await page.goto(`${ui}list/configmaps?namespace=default`);
  await task(
    () => button('Deleted…').click(),
    () => dialog().getByRole('radio', { name: 'greeting' }).check(),
    () => button('Restore', dialog()).click(),
  );
  await expect.poll(text).toBe('hello');
});

test('drains a node, and explains why a pod without a controller stays', async () => {
  const container = { name: 'main', image: 'busybox' };
  const spec = { nodeName: 'hollow-1', containers: [container] };
  await apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'bare' }, spec });
  await open('nodes/hollow-1');
  await task(
    () => button('Drain').click(),
    () => dialog().getByText('no controller will recreate it').waitFor(),
    () => button('Drain', dialog()).click(),
    () => button('Close', dialog()).click(),
  );
  expect((await cluster.kubectl('get pods --field-selector spec.nodeName=hollow-1 -o name')).trim()).toBe('pod/bare');
  await button('Uncordon').waitFor();
});

test('the Undo and Delete dialogs pass the accessibility checks, and object content is rendered as plain text', async () => {
  const hostile = '<img src=x onerror="globalThis.hurt=1">';
  await cluster.tryKubectl(['annotate', 'deployment/web', `note=${hostile}`]);
  await open('deployments.apps/default/web');
  for (const name of ['Undo', 'Delete']) {
    await button(name).waitFor();
    // The command palette offers these actions too.
    await page.keyboard.press('Control+K');
    await page.keyboard.type(name);
    await page.keyboard.press('Enter');
    await dialog()
      .getByText(name === 'Undo' ? hostile : 'These dependents will be deleted too')
      .waitFor();
    await look(name.toLowerCase());
    await page.keyboard.press('Escape');
    await dialog().waitFor({ state: 'detached' });
  }
  expect(await page.evaluate(() => 'hurt' in globalThis)).toBe(false);
});

test('a read-only user is offered no write actions', async () => {
  await cluster.kubectl('create serviceaccount visitor');
  await cluster.kubectl('create rolebinding visitor --clusterrole=view --serviceaccount=default:visitor');
  const token = (await cluster.kubectl('create token visitor')).trim();
  const visitor = await (await browser.newContext()).newPage();
  await visitor.goto(ui);
  await visitor.getByLabel('Token').fill(token);
  await button('Sign in', visitor).click();
  await visitor.getByRole('link', { name: 'Deployments' }).waitFor();
  await open('deployments.apps/default/web?tab=yaml', visitor);
  await expect.poll(() => visitor.getByRole('textbox', { name: 'YAML' }).inputValue()).toContain('shop');
  expect(await visitor.getByRole('group', { name: 'Actions' }).count()).toBe(0);
  for (const name of ['Create', 'Save']) expect(await button(name, visitor).count()).toBe(0);
  await visitor.context().close();
});
