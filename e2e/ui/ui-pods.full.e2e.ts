/** Tests the dashboard's logs and terminals with running containers, also while masters are killed. */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;
let ui: string;

const image = 'trimast.local/busybox';
const hostile = '<img src=x onerror="globalThis.hurt=1">';
const counting = 'i=0; while true; do i=$((i+1)); echo "line $i"; sleep 0.05; done';

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '1');
  browser = await openBrowser();
  ({ ui } = JSON.parse(await cluster.must('status', '-o', 'json')));
  await start('counter', counting);
  await start('crashing', `echo 'no database ${hostile}'; sleep 1; exit 3`);
  await cluster.kubectl('wait --for=condition=Ready pod/counter --timeout=120s');
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

function start(name: string, script: string): Promise<string> {
  const containers = [{ name: 'main', image, imagePullPolicy: 'IfNotPresent', command: ['sh', '-c', script] }];
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: name } }, spec: { containers } };
  return cluster.kubectl('apply -f -', JSON.stringify(pod));
}

const signedIn = () => signIn(browser, cluster);

/** Locates the terminal's visible rows. */
const screenOf = (page: Page) => page.locator('.xterm-rows');

/**
 * Waits until the shell accepts input. BusyBox queries the terminal for the cursor position, and treats earlier input
 * as part of the response.
 */
async function reachPrompt(page: Page): Promise<void> {
  const prompts = async () => (await screenOf(page).textContent())?.split('#').length ?? 0;
  await expect.poll(prompts).toBeGreaterThan(1);
  const before = await prompts();
  const afterEnter = async () => {
    await page.keyboard.press('Enter');
    return prompts();
  };
  await expect.poll(afterEnter).toBeGreaterThan(before);
}

/**
 * Scrolls through the log, and collects the counter's numbers from the top to the line that was last at the time of the
 * call. The log keeps growing meanwhile.
 */
async function countedLines(log: Locator): Promise<number[]> {
  const found = new Set<number>();
  const end = await latest(log);
  // Waits for two frames, because the page renders new lines only after it has handled the scroll.
  const drawn = () =>
    log.page().evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))');
  await log.evaluate((element) => element.scrollTo(0, 0));
  for (let last = 0; last < end; ) {
    await drawn();
    const lines = await log.locator('p').evaluateAll((all) => all.map(({ textContent }) => textContent ?? ''));
    for (const line of lines) found.add(numberOf(line));
    last = numberOf(lines.at(-1));
    await log.evaluate((element) => element.scrollBy(0, element.clientHeight));
  }
  return [...found];
}

async function latest(log: Locator): Promise<number> {
  return numberOf(await log.locator('p').last().textContent());
}

const numberOf = (line: string | null | undefined) => Number(/^line (\d+)$/.exec(line ?? '')?.[1]);

test("the log from before a container's crash is two clicks from the overview, and is rendered as text", async () => {
  const page = await signedIn();
  await page.getByRole('link', { name: 'crashing' }).first().click({ timeout: 120_000 });
  await page.getByText('Container main keeps crashing, most recently with exit code 3.').waitFor({ timeout: 120_000 });
  expect(await barriersEverywhere(page, 'crashing')).toEqual([]);
  await page.getByRole('link', { name: 'View logs from before the crash' }).click();
  await page.getByRole('log').getByText(`no database ${hostile}`).first().waitFor();
  expect(await page.evaluate(() => 'hurt' in globalThis)).toBe(false);
  await page.context().close();
});

test('a shell is three clicks from the overview, and its output is rendered as text', async () => {
  const page = await signedIn();
  await page.getByRole('link', { name: 'Pods', exact: true }).click();
  await page.getByRole('link', { name: 'counter' }).click();
  await page.getByRole('link', { name: 'Terminal' }).click();
  await page.getByText('Connected').waitFor();
  await reachPrompt(page);
  await page.keyboard.type(`echo "$((6*7)) ${hostile.replaceAll('"', '\\"')}"\n`);
  await expect.poll(() => screenOf(page).textContent()).toContain(`42 ${hostile}`);
  expect(await page.evaluate(() => 'hurt' in globalThis)).toBe(false);
  // Computes the marker, because a literal would also match the typed command.
  await page.keyboard.type("printf '\\033[38;2;12;34;56m%s\\033[0m\\n' dark$((6*7))\n");
  const dark = "[...document.querySelectorAll('.xterm-rows span')].find((one) => one.textContent === 'dark42')";
  await expect.poll(() => page.evaluate(`${dark} && getComputedStyle(${dark}).color`)).toBe('rgb(12, 34, 56)');
  await page.keyboard.type('stty size; exit 3\n');
  await page.getByText('exit code 3').waitFor();
  expect(await screenOf(page).textContent()).toMatch(/\d{2,} \d{2,}/);
  await page.context().close();
});

test('uploads files to a container and downloads them', async () => {
  const page = await signedIn();
  await page.goto(`${ui}object/pods/default/counter?tab=terminal`);
  const buffer = Buffer.alloc(300_000, 'trimast ');
  const files = page.getByRole('region', { name: 'Files' });
  await files.locator('input[type=file]').setInputFiles({ name: 'a file.txt', mimeType: 'text/plain', buffer });
  await files.getByText('Uploaded a file.txt to /tmp').waitFor();
  await files.getByLabel('File or directory').fill('/tmp/a file.txt');
  const saved = page.waitForEvent('download');
  await files.getByRole('button', { name: 'Download' }).click();
  const chunks: Buffer[] = [];
  for await (const chunk of await (await saved).createReadStream()) chunks.push(chunk as Buffer);
  expect(Buffer.concat(chunks).includes(buffer)).toBe(true);
  await page.context().close();
});

test('when masters are killed, lists keep updating, logs have no gaps or duplicates, and a terminal stays connected or can reconnect', async () => {
  const page = await signedIn();
  const [list, terminal] = [await page.context().newPage(), await page.context().newPage()];
  await page.goto(`${ui}object/pods/default/counter?tab=logs`);
  const log = page.getByRole('log');
  await log
    .getByText(/^line \d+$/)
    .first()
    .waitFor();
  const openedAt = await latest(log);
  await list.goto(`${ui}list/pods`);
  await list.getByRole('link', { name: 'counter' }).waitFor();
  await terminal.goto(`${ui}object/pods/default/counter?tab=terminal`);
  await terminal.getByText('Connected').waitFor();

  // Kills the leader, and then the master that serves these pages.
  const servingName = "fetch('/debug/status').then((r) => r.json()).then(({ name }) => name)";
  for (const victimOf of [async () => (await cluster.leader()).name, () => page.evaluate<string>(servingName)]) {
    const victim = await victimOf();
    await cluster.must('kill', victim);
    await start(`after-${victim}`, 'sleep 1000');
    await list.getByRole('link', { name: `after-${victim}` }).waitFor();
    await cluster.must('up');
  }
  const killedAt = await latest(log);
  await expect.poll(() => latest(log)).toBeGreaterThan(killedAt + 20);
  const lines = await countedLines(log);
  expect(lines[0]).toBeLessThanOrEqual(openedAt);
  expect(lines).toEqual(lines.map((_, index) => lines[0]! + index));
  expect(await log.getByText('Lines may be missing').count()).toBe(0);

  const state = await terminal.getByRole('region', { name: 'Terminal' }).getByRole('status').first().textContent();
  if (state !== 'Connected') {
    expect(state).toContain('The connection was lost');
    await terminal.getByRole('button', { name: 'Reconnect' }).click();
    await terminal.getByText('Connected').waitFor();
  }
  await terminal.getByRole('textbox', { name: 'Terminal input' }).focus();
  await reachPrompt(terminal);
  await terminal.keyboard.type('echo $((6*7))\n');
  await expect.poll(() => screenOf(terminal).textContent()).toContain('42');
  await page.context().close();
});

test("a workload's logs are merged in time order and include pods that start later", async () => {
  const template = (name: string) => ({
    metadata: { labels: { app: name } },
    spec: { containers: [{ name: 'main', image, imagePullPolicy: 'IfNotPresent', command: ['sh', '-c', counting] }] },
  });
  const spec = { replicas: 2, selector: { matchLabels: { app: 'web' } }, template: template('web') };
  const web = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec };
  await cluster.kubectl('apply -f -', JSON.stringify(web));
  await cluster.kubectl('rollout status deployment/web --timeout=120s');
  const page = await signedIn();
  await page.goto(`${ui}object/deployments.apps/default/web?tab=logs`);
  const log = page.getByRole('log');
  const pods = async () =>
    new Set(await log.locator('.origin').evaluateAll((all) => all.map((one) => one.textContent)));
  await expect.poll(async () => (await pods()).size).toBe(2);
  await cluster.kubectl('scale deployment/web --replicas=3');
  await expect.poll(async () => (await pods()).size, { timeout: 60_000 }).toBe(3);
  await page.getByRole('button', { name: 'Timestamps' }).click();
  const times = await log.locator('p .muted').evaluateAll((all) => all.map((one) => one.textContent ?? ''));
  expect(times.length).toBeGreaterThan(10);
  expect(times).toEqual(times.toSorted());
  await page.context().close();
});

test('logs of deleted pods are available from the list, from their workload and at their URL', async () => {
  await start('short', 'echo the last words; sleep 1000');
  const page = await signedIn();
  await page.goto(`${ui}object/pods/default/short?tab=logs`);
  const lastWords = page.getByRole('log').getByText('the last words');
  await lastWords.waitFor({ timeout: 60_000 });
  await cluster.kubectl('delete pod short --grace-period=1');
  await page.getByText('Deleted. Showing the last known state').waitFor();
  // Changing the range requests the log again.
  await page.getByLabel('Show').selectOption('1h');
  await lastWords.waitFor();

  await page.getByRole('link', { name: 'Pods', exact: true }).first().click();
  await page.getByRole('button', { name: 'Deleted…' }).click();
  const dialog = page.getByRole('dialog', { name: 'Logs of deleted pods' });
  await dialog.getByRole('link', { name: 'short' }).waitFor();
  expect(await barriersEverywhere(page, 'deleted')).toEqual([]);
  await dialog.getByRole('link', { name: 'short' }).click();
  await lastWords.waitFor();

  await cluster.kubectl('scale deployment/web --replicas=0');
  await cluster.kubectl('wait --for=delete pod -l app=web --timeout=120s');
  await page.goto(`${ui}object/deployments.apps/default/web?tab=logs`);
  await page.getByText('There are no pods').waitFor();
  await page.getByRole('button', { name: 'Deleted pods' }).click();
  await page
    .getByRole('log')
    .getByText(/line \d+$/)
    .first()
    .waitFor();
  await page.context().close();
});

test('logs and terminals pass the accessibility checks in light mode, dark mode and on a small screen', async () => {
  const page = await signedIn();
  for (const [name, landmark] of [
    ['logs', /^line \d+$/],
    ['terminal', 'Connected'],
  ] as const) {
    await page.goto(`${ui}object/pods/default/counter?tab=${name}`);
    await page.getByText(landmark).first().waitFor();
    expect(await barriersEverywhere(page, name)).toEqual([]);
  }
  await page.context().close();
});
