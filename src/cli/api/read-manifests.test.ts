import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readManifests } from './read-manifests.ts';

test('a .skip file excludes a manifest in a directory, if the caller opts in', () => {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-manifests-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const name of ['a', 'b'])
    writeFileSync(join(directory, `${name}.yaml`), `{apiVersion: v1, kind: Secret, metadata: {name: ${name}}}`);
  writeFileSync(join(directory, 'a.yaml.skip'), '');
  const skipped: string[] = [];
  expect(readManifests([directory], true, (file) => skipped.push(file))).toMatchObject([{ metadata: { name: 'b' } }]);
  expect(skipped).toEqual([join(directory, 'a.yaml')]);
  expect(readManifests([directory], true)).toHaveLength(2);
});
