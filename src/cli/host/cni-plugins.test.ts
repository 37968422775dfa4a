import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { copyMissingPlugins, stockCniDirectory } from './cni-plugins.ts';

test("finds Fedora's plugin directory, and copies its plugins without replacing those of another pod network", () => {
  const root = mkdtempSync(join(tmpdir(), 'trimast-cni-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [stock, standard] = [join(root, 'usr/libexec/cni'), join(root, 'opt/cni/bin')];
  for (const directory of [stock, standard]) mkdirSync(directory, { recursive: true });
  for (const name of ['ptp', 'portmap']) writeFileSync(join(stock, name), 'stock');
  writeFileSync(join(standard, 'portmap'), 'theirs');
  expect(stockCniDirectory(root)).toBe('/usr/libexec/cni');
  copyMissingPlugins(stock, standard);
  expect(readdirSync(standard).map((name) => readFileSync(join(standard, name), 'utf8'))).toEqual(['theirs', 'stock']);
});
