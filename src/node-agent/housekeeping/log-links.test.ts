import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { LogLinks } from './log-links.ts';

function setUp() {
  const root = mkdtempSync(join(tmpdir(), 'trimast-log-links-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [directory, pods] = [join(root, 'containers'), join(root, 'pods')];
  mkdirSync(pods);
  const write = (id: string, name = 'web') => {
    writeFileSync(join(pods, id), `log of ${id}`);
    return { pod: { name, namespace: 'shop' }, container: { name: 'main', id }, path: join(pods, id) };
  };
  return { root, directory, write, links: new LogLinks(directory, pods, silentLogger) };
}

test('reconcile links containers that started without a link', async () => {
  const { directory, write, links } = setUp();
  await links.reconcile([write('a1')]);
  expect(readFileSync(join(directory, 'web_shop_main-a1.log'), 'utf8')).toBe('log of a1');
});

test('reconcile removes a link only when both its container and its log are gone', async () => {
  const { directory, write, links } = setUp();
  const [rotating, unlisted, gone] = [write('a1'), write('b2'), write('c3')];
  await links.reconcile([rotating, unlisted, gone]);
  rmSync(rotating.path);
  rmSync(gone.path);
  await links.reconcile([rotating]);
  expect(readdirSync(directory)).toEqual(['web_shop_main-a1.log', 'web_shop_main-b2.log']);
});

test("reconcile keeps other programs' files and links", async () => {
  const { root, directory, links } = setUp();
  mkdirSync(directory);
  writeFileSync(join(directory, 'file.log'), '');
  symlinkSync(join(root, 'pods-of-another-node/0.log'), join(directory, 'link.log'));
  await links.reconcile([]);
  expect(readdirSync(directory)).toEqual(['file.log', 'link.log']);
});

test('a pod name of maximum length is truncated in link names, so that each container ID gets its own link', async () => {
  const { directory, write, links } = setUp();
  await links.reconcile(['a1', 'b2'].map((id) => write(id, 'p'.repeat(253))));
  expect(readdirSync(directory)).toEqual(['a1', 'b2'].map((id) => `${'p'.repeat(238)}_shop_main-${id}.log`));
});
