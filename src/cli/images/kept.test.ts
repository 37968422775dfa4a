import { expect, test } from 'vitest';
import type { Image, ImageBlob } from '../../api/image-registry/types.ts';
import { keptText } from './kept.ts';

const image = (digest: string, more: object) => ({ spec: { repository: 'app', digest, ...more } }) as Image;
const blob = (digest: string, ...nodes: string[]): ImageBlob => ({ spec: { digest, sizeBytes: 1024 * 1024, nodes } });
const images = [
  image('index', { manifests: ['one'] }),
  image('one', { blobs: ['a', 'b'] }),
  image('two', { blobs: ['c'] }),
];

test('sums the blobs of all platforms of an index, and reports missing copies', () => {
  const blobs = [blob('a', 'n1', 'n2'), blob('b', 'n3', 'n1'), blob('c', 'n4')];
  expect(keptText(images, blobs, 'index', 2)).toBe(
    "The cluster's registry keeps it: 2.0 MiB in 2 blobs, copies of each: 2. Nodes: n1, n2, n3",
  );
  expect(keptText(images, blobs, 'two', 2)).toContain('copies of each: 1; 2 are wanted');
  expect(keptText(images, blobs, 'none', 2)).toBeUndefined();
});
