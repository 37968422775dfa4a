import { expect, it } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { imageRows, imageTable, rowsNamed } from './rows.ts';

const node = (name: string, ...images: string[][]): Node => ({
  metadata: { name },
  status: { images: images.map((names) => ({ names, sizeBytes: 1024 * 1024 })) },
});
const [one, two] = ['1', '2'].map((digit) => `docker.io/library/app@sha256:${digit.repeat(64)}`) as [string, string];

it('shows one row per image whatever its names, and two rows for a tag that points to different images', () => {
  const tag = 'docker.io/library/app:1';
  const rows = imageRows([node('b', [one, tag]), node('a', [one]), node('c', [two, tag]), node('d', ['loaded:1'])]);
  expect(imageTable(rows, 4)).toEqual([
    ['IMAGE', 'SIZE', 'NODES'],
    [tag, '1.0 MiB', 'a, b'],
    [tag, '1.0 MiB', 'c'],
    ['loaded:1', '1.0 MiB', 'd'],
  ]);
  expect(rowsNamed(rows, 'app:1').map(({ nodes }) => nodes)).toEqual([['a', 'b'], ['c']]);
  expect(rowsNamed(rows, one).map(({ nodes }) => nodes)).toEqual([['a', 'b']]);
  expect(rowsNamed(rows, 'app')).toEqual([]);
});

it('shows "all" when every node has the image', () => {
  expect(imageTable(imageRows([node('a', ['x:1']), node('b', ['x:1'])]), 2)[1]).toEqual(['x:1', '1.0 MiB', 'all 2']);
});
