import { expect, test } from 'vitest';
import { mediaTypes, readManifest } from './manifest.ts';

const digest = (letter: string) => `sha256:${letter.repeat(64)}`;
const read = (manifest: object, type?: string) => readManifest(Buffer.from(JSON.stringify(manifest)), type);

test("lists an image's blobs, and does not require layers with their own URLs", () => {
  const layers = [{ digest: digest('b') }, { digest: digest('c'), urls: ['https://example.com/c'] }];
  const facts = read(
    { schemaVersion: 2, config: { mediaType: 'x/config', digest: digest('a') }, layers },
    mediaTypes.dockerImage,
  );
  expect(facts).toMatchObject({ mediaType: mediaTypes.dockerImage, artifactType: 'x/config' });
  expect(facts.blobs).toEqual([digest('a'), digest('b'), digest('c')]);
  expect(facts.neededBlobs).toEqual([digest('a'), digest('b')]);
});

test('derives the media type from the manifest if the Content-Type is generic or missing', () => {
  expect(read({ mediaType: mediaTypes.index, manifests: [] }, 'application/json').mediaType).toBe(mediaTypes.index);
  expect(read({ manifests: [] }).mediaType).toBe(mediaTypes.index);
});

test.each([
  ['another type than it was sent as', { mediaType: mediaTypes.index }, 'was sent with the Content-Type'],
  ['a digest that is none', { layers: [{ digest: 'sha256:abc' }] }, 'is not a valid digest'],
  ['a layer that is nothing', { layers: [null] }, 'is not a valid digest'],
  ['layers that are no list', { layers: {} }, 'must be lists'],
  ['schema 1', { schemaVersion: 1 }, 'schemaVersion 1 is not supported'],
  ['a version that is no number', { schemaVersion: 'two' }, 'schemaVersion is not 2'],
  ['an image without a config', { schemaVersion: 2, layers: [] }, 'must have a "config" field'],
])('%s is refused', (_, manifest, why) => expect(() => read(manifest, mediaTypes.image)).toThrow(why));
