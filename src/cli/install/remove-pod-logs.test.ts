import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { removePodLogs } from './remove-pod-logs.ts';

test("the logs and links of this machine's pods are removed, and another program's stay", async () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-pod-logs-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [pods, links] = [join(root, 'pods'), join(root, 'containers')];
  mkdirSync(links);
  for (const uid of ['ours', 'theirs']) {
    const directory = join(pods, `shop_web_${uid}`);
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, '0.log'), '');
    symlinkSync(join(directory, '0.log'), join(links, `${uid}.log`));
  }
  await removePodLogs(pods, ['ours']);
  expect([readdirSync(pods), readdirSync(links)]).toEqual([['shop_web_theirs'], ['theirs.log']]);
});
