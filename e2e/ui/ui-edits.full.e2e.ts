/** Tests the dashboard's concurrent edits, drafts, actions on several rows, sorting and rule tables. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let ui: string;
let page: Page;

const apply = (...items: object[]) =>
  cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const read = (what: string, path: string) => cluster.kubectl(`get ${what} -o jsonpath={${path}}`);
const open = (path: string) => page.goto(ui + path);
const button = (name: string, within: Page | Locator = page) => within.getByRole('button', { name, exact: true });
const textbox = (name: string) => page.getByRole('textbox', { name, exact: true });
const dialog = () => page.getByRole('dialog');
const closed = () => dialog().waitFor({ state: 'detached' });
const look = async (name: string) => expect(await barriersEverywhere(page, name)).toEqual([]);
const stored = () => page.evaluate<string>('JSON.stringify({ ...sessionStorage, ...localStorage })');
const names = () => page.getByRole('grid').getByRole('link').allTextContents();

const configMap = (name: string, data: object = {}, labels: object = {}) => {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, labels }, data };
};
const deployment = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name },
  spec: {
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'main', image: 'shop:1' }] } },
  },
});

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--hollow', '2');
  browser = await openBrowser();
  ({ ui } = JSON.parse(await cluster.must('status', '-o', 'json')));
  await apply(deployment('api'), deployment('web'));
  page = await signIn(browser, cluster);
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

test('a key that another user changed during the edit is not overwritten until the user chooses which value to keep', async () => {
  await apply(configMap('app', { color: 'red', size: 'S' }));
  await open('object/configmaps/default/app');
  await textbox('color').fill('green');
  await textbox('size').fill('L');
  await cluster.kubectl('patch configmap/app -p {"data":{"color":"blue"}}');
  await page.getByText('Someone else changed this key').waitFor();
  await button('Save').click();
  await dialog().getByText('data.color').waitFor();
  expect(await button('Save', dialog()).isDisabled()).toBe(true);
  await look('conflict');

  // The choice to overwrite applies only to the value that the user saw, so another change resets it.
  await dialog().getByRole('radio', { name: 'Overwrite their values' }).check();
  await cluster.kubectl('patch configmap/app -p {"data":{"color":"black"}}');
  await dialog().getByText('color: black').waitFor();
  expect(await button('Save', dialog()).isDisabled()).toBe(true);
  await dialog().getByRole('radio', { name: 'Keep their values' }).check();
  await button('Save', dialog()).click();
  await closed();
  expect(JSON.parse(await read('configmap/app', '.data'))).toEqual({ color: 'black', size: 'L' });
});

test('typing and deleting a character leaves a hidden Secret value unchanged, and a draft detects conflicts but is not saved in browser storage', async () => {
  await cluster.kubectl('create secret generic db --from-literal=password=tiger');
  await open('object/secrets/default/db');
  await textbox('password').press('x');
  await button('Reset password').waitFor();
  await textbox('password').press('Backspace');
  await button('Show password').waitFor();
  expect(await button('Save').isDisabled()).toBe(true);
  await textbox('New key').fill('password');
  expect(await button('Add').isDisabled()).toBe(true);

  await textbox('password').fill('lion');
  await page.getByRole('link', { name: 'YAML' }).click();
  await cluster.kubectl('patch secret/db -p {"stringData":{"password":"bear"}}');
  await page.goBack();
  await page.getByText('Someone else changed this key').waitFor();
  expect(await textbox('password').inputValue()).toBe('lion');
  expect(await stored()).not.toContain('lion');
  await button('Save').click();
  await dialog().getByRole('radio', { name: 'Overwrite their values' }).check();
  await button('Save', dialog()).click();
  await closed();
  expect(atob(await read('secret/db', '.data.password'))).toBe('lion');
});

test('the Scale and Roll back dialogs detect a change that happens while they are open', async () => {
  await cluster.kubectl('set image deployment/web main=shop:2');
  await cluster.kubectl('rollout status deployment/web');
  await open('object/deployments.apps/default/web');
  await button('Scale').click();
  await dialog().getByRole('spinbutton').fill('2');
  await cluster.kubectl('scale deployment/web --replicas=4');
  await dialog().getByText('changed the replicas from 1 to 4').waitFor();
  expect(await button('Scale', dialog()).isDisabled()).toBe(true);
  await dialog().getByRole('checkbox').check();

  // This change comes after the click, so only the server can notice it.
  const isWrite = (url: URL) => url.pathname.endsWith('/scale') && !url.searchParams.has('dryRun');
  const overtake = async (route: { continue(): Promise<void> }) => {
    await cluster.kubectl('scale deployment/web --replicas=3');
    await route.continue();
  };
  await page.route(isWrite, overtake, { times: 1 });
  await button('Scale', dialog()).click();
  await dialog().getByText('changed the replicas from 1 to 3').waitFor();
  await expect.poll(() => dialog().getByRole('checkbox').isChecked()).toBe(false);
  expect(await read('deployment/web', '.spec.replicas')).toBe('3');
  await page.keyboard.press('Escape');
  await closed();

  await button('Roll back').click();
  await dialog().getByText('image: shop:1').waitFor();
  await cluster.kubectl('set image deployment/web main=shop:3');
  await dialog().getByText('containers.main.image').waitFor();
  expect(await button('Roll back', dialog()).isDisabled()).toBe(true);
});

test('a YAML draft survives a switch of tabs and a page load, and still detects conflicts', async () => {
  await open('object/deployments.apps/default/api?tab=yaml');
  await expect.poll(() => textbox('Status').inputValue()).toContain('readyReplicas: 1');
  await textbox('YAML').fill((await textbox('YAML').inputValue()).replaceAll('image: shop:1', 'image: shop:7'));
  await page.getByRole('link', { name: 'Overview' }).last().click();
  await page.getByRole('heading', { name: 'Pod template' }).waitFor();
  await page.getByRole('link', { name: 'YAML draft' }).click();
  expect(await textbox('YAML').inputValue()).toContain('shop:7');

  await open('list/nodes');
  await cluster.kubectl('set image deployment/api main=shop:8');
  await button('Go to… Ctrl K').click();
  await page.keyboard.type('unsaved');
  await page.keyboard.press('Enter');
  await page.getByText('The object has changed on the server').waitFor();
  expect(await textbox('YAML').inputValue()).toContain('shop:7');
  await look('draft');
  await button('Save').click();
  await dialog().getByText('Conflict.').waitFor();
  await page.keyboard.press('Escape');
  await button('Discard').click();
  expect(await textbox('YAML').inputValue()).toContain('image: shop:8');
  expect(await stored()).not.toContain('shop:7');
});

test('closing the Create dialog with Escape keeps its input, and the browser asks before a reload discards that input', async () => {
  await button('Create').click();
  await dialog().getByRole('radio', { name: 'YAML' }).check();
  const text = JSON.stringify(configMap('drafted'));
  await dialog().getByRole('textbox', { name: 'YAML' }).fill(text);
  await page.keyboard.press('Escape');
  await closed();
  const asked = page.waitForEvent('dialog');
  await page.evaluate('setTimeout(() => location.reload())');
  expect((await asked).type()).toBe('beforeunload');
  await (await asked).dismiss();
  await button('Create draft').click();
  expect(await dialog().getByRole('textbox', { name: 'YAML' }).inputValue()).toBe(text);
  await button('Create', dialog()).click();
  await page.getByRole('heading', { name: 'drafted', exact: true }).waitFor();
  await button('Create').waitFor();
});

test('rows can be selected and deleted with the keyboard, and an object that was recreated meanwhile is not deleted', async () => {
  await apply(...['a', 'b', 'c', 'd', 'e'].map((name) => configMap(`old-${name}`, {}, { set: 'old' })));
  const left = () => read('configmaps -l set=old', '.items[*].metadata.name');
  await open('list/configmaps?namespace=default&find=old-');
  await expect.poll(async () => (await names()).length).toBe(5);
  await page.getByRole('grid').focus();
  for (const key of ['Space', 'ArrowDown', 'ArrowDown', 'Shift+ArrowDown']) await page.keyboard.press(key);
  await page.getByText('3 selected').waitFor();
  await look('selection');
  const checked = page.waitForResponse((response) => response.url().includes('old-d?'));
  await button('Delete').press('Enter');
  await checked;
  const listed = await dialog().getByRole('listitem').allTextContents();
  expect(listed).toEqual(['old-a default', 'old-c default', 'old-d default']);
  expect(await left()).toBe('old-a old-b old-c old-d old-e');

  await cluster.kubectl('delete configmap/old-c');
  await apply(configMap('old-c', {}, { set: 'old' }));
  await button('Delete', dialog()).press('Enter');
  await dialog().getByText('The action failed for 1 of 3').waitFor();
  await button('Retry failed').waitFor();
  await look('bulk-failed');
  expect(await left()).toBe('old-b old-c old-e');
  await page.keyboard.press('Escape');
  await page.getByText('Deleted 2 of 3 ConfigMaps.').waitFor();
  expect(await page.evaluate('document.activeElement.role')).toBe('grid');
});

test('bulk actions restart several Deployments and cordon several nodes', async () => {
  await open('list/deployments.apps?namespace=default');
  await page.getByRole('checkbox', { name: 'Select api' }).click();
  await page.getByRole('checkbox', { name: 'Select web' }).click({ modifiers: ['Shift'] });
  await button('Restart').click();
  await button('Restart', dialog()).click();
  await page.getByText('Restarted 2 Deployments.').waitFor();
  expect(
    (await read('deployments', '.items[*].spec.template.metadata.annotations')).match(/restartedAt/g),
  ).toHaveLength(2);

  await open('list/nodes');
  await page.getByRole('checkbox', { name: 'Select all rows' }).check();
  await button('Cordon').click();
  await button('Cordon', dialog()).click();
  await page.getByText('Cordoned 2 Nodes.').waitFor();
  expect(await read('nodes', '.items[*].spec.unschedulable')).toBe('true true');
});

test('a bulk restart fails for an object that was recreated meanwhile, and leaves it unchanged', async () => {
  await open('list/deployments.apps?namespace=default');
  await page.getByRole('checkbox', { name: 'Select api' }).click();
  await button('Restart').click();
  await dialog().waitFor();
  await cluster.kubectl('delete deployment/api');
  await apply(deployment('api'));
  await button('Restart', dialog()).click();
  await dialog().getByText('The action failed for 1 of 1').waitFor();
  expect(await read('deployment/api', '.spec.template.metadata.annotations')).toBe('');
});

test('PersistentVolumes sort by capacity, and deleting them requires checking a confirmation box', async () => {
  const volume = (storage: string) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `pv-${storage.toLowerCase()}` },
    spec: { capacity: { storage }, accessModes: ['ReadWriteOnce'], hostPath: { path: '/nonexistent' } },
  });
  await apply(...['500Mi', '20Gi', '1Ti'].map(volume));
  await open('list/persistentvolumes?sort=-Capacity');
  await expect.poll(names).toEqual(['pv-1ti', 'pv-20gi', 'pv-500mi']);
  await page.getByRole('grid').press('Control+a');
  await button('Delete').click();
  expect(await button('Delete', dialog()).isDisabled()).toBe(true);
  await look('bulk-loss');
  await dialog().getByRole('checkbox').check();
  await button('Delete', dialog()).click();
  await page.getByText('Deleted 3 PersistentVolumes.').waitFor();
});

test('the pages of an Ingress and a Role show their rules', async () => {
  await cluster.kubectl('create ingress shop --rule=shop.example/api*=api:80,tls=cert --rule=shop.example/=web:http');
  await open('object/ingresses.networking.k8s.io/default/shop');
  await page.getByRole('row', { name: /shop.example.*\/api.*Prefix.*api:80/ }).waitFor();
  await look('ingress');
  await cluster.kubectl('create role reader --verb=get,list --resource=pods,deployments');
  await open('object/roles.rbac.authorization.k8s.io/default/reader');
  await page.getByRole('row', { name: /apps.*deployments.*get, list/ }).waitFor();
  await look('role');
});
