import { expect, it } from 'vitest';
import { ImageIndex, type KnownImage, maxImages } from './image-index.ts';
import { takeImages } from './messages.ts';

const secret = (uid: string) => ({ namespace: 'default', name: uid, uid });
const image = (digest: number, atMs: number, more: Partial<KnownImage> = {}): KnownImage => ({
  name: 'r.example/app:1',
  digest: Buffer.alloc(32, digest),
  atMs: BigInt(atMs),
  everyPod: false,
  secrets: [],
  ...more,
});

it('keeps the latest digest, with only the pull permissions reported for that digest', () => {
  const images = new ImageIndex();
  images.take(image(1, 10, { everyPod: true }));
  images.take(image(2, 20, { secrets: [secret('a')] }));
  images.take(image(1, 15, { everyPod: true }));
  images.take(image(2, 12, { secrets: [secret('b')] }));
  expect(images.find('r.example/app:1')).toEqual(image(2, 20, { secrets: [secret('a'), secret('b')] }));
});

it('evicts the least recently reported image', () => {
  const images = new ImageIndex();
  for (let i = 0; i <= maxImages; i++) images.take(image(1, 1, { name: `${i}` }));
  expect([images.find('0'), images.find('1')?.name]).toEqual([undefined, '1']);
});

it('an image report with a future timestamp does not outrank later reports', () => {
  const images = new ImageIndex();
  takeImages(images, [image(1, 9_000)] as never, 100);
  takeImages(images, [image(2, 200)] as never, 200);
  expect(images.find('r.example/app:1')?.digest[0]).toBe(2);
});
