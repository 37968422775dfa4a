import { chmodSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { treeDigest } from './tree-digest.ts';

function makeTree(): string {
  const root = mkdtempSync(join(tmpdir(), 'tree-digest-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'a'));
  writeFileSync(join(root, 'a/file'), 'content');
  writeFileSync(Buffer.concat([Buffer.from(`${root}/`), Buffer.of(0xff)]), 'a name that is not UTF-8');
  symlinkSync('nowhere', join(root, 'link'));
  return root;
}

test('equal trees have the same digest', async () => {
  expect(await treeDigest(makeTree())).toBe(await treeDigest(makeTree()));
});

test.for<[string, (root: string) => void]>([
  ['an emptied file', (root) => writeFileSync(join(root, 'a/file'), '')],
  ['a zero-filled file', (root) => writeFileSync(join(root, 'a/file'), Buffer.alloc('content'.length))],
  ['a missing file', (root) => rmSync(join(root, 'a/file'))],
  ['a moved file', (root) => renameSync(join(root, 'a/file'), join(root, 'file'))],
  ['other permissions', (root) => chmodSync(join(root, 'a/file'), 0o700)],
  [
    'another link target',
    (root) => {
      rmSync(join(root, 'link'));
      symlinkSync('nothing', join(root, 'link'));
    },
  ],
])('%s changes the digest', async ([, change]) => {
  const root = makeTree();
  const before = await treeDigest(root);
  change(root);
  expect(await treeDigest(root)).not.toBe(before);
});
