import { expect, test } from 'vitest';
import { type Image, type ImageTag, registryAnnotations } from '../../api/image-registry/types.ts';
import { type CachedObjects, planEviction } from './eviction.ts';

const repository = 'cache/docker.io/library/app';
const image = (digest: string, more: object): Image => ({
  metadata: { creationTimestamp: '2026-01-01T00:00:00Z' },
  spec: { repository, digest, mediaType: '', sizeBytes: 1, manifest: '', ...more },
});
const tag = (name: string, digest: string, used: string): ImageTag => ({
  metadata: { annotations: { [registryAnnotations.used]: used } },
  spec: { repository, tag: name, digest },
});
const blob = (digest: string, sizeBytes: number) => ({ spec: { digest, sizeBytes, nodes: [] } });

const objects: CachedObjects = {
  images: [
    image('index', { manifests: ['part'] }),
    image('part', { blobs: ['shared', 'a'] }),
    image('newer', { blobs: ['shared', 'b'] }),
    image('newest', { blobs: ['c'] }),
  ],
  tags: [
    tag('1', 'index', '2026-01-02T00:00:00Z'),
    tag('2', 'newer', '2026-01-03T00:00:00Z'),
    tag('3', 'newest', '2026-01-04T00:00:00Z'),
  ],
  blobs: [blob('shared', 10), blob('a', 100), blob('b', 100), blob('c', 100)],
};
const cache = { registry: 'docker.io', server: '', secret: undefined };
const gone = (maxBytes: number, ...inUse: string[]) =>
  planEviction(objects, [{ ...cache, maxBytes }], new Set(inUse)).images.map(({ spec }) => spec.digest);

test('evicts the least recently used images with their platform manifests, and no more than necessary', () => {
  expect(gone(310)).toEqual([]);
  expect(gone(309)).toEqual(['index', 'part']);
  expect(gone(209)).toEqual(['index', 'part', 'newer']);
});

test('keeps an image that a pod uses by tag or by digest', () => {
  expect(gone(210, 'docker.io/library/app:1')).toEqual(['newer']);
  expect(gone(210, 'docker.io/library/app@index')).toEqual(['newer']);
  expect(gone(210, 'part')).toEqual(['newer']);
});

test('evicts all unused images of a registry that is no longer cached', () => {
  const { images, tags } = planEviction(objects, [], new Set(['newest']));
  expect(images).toHaveLength(3);
  expect(tags).toHaveLength(2);
});
