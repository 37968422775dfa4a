import { expect, test } from 'vitest';
import { TokenBucket } from './token-bucket.ts';

test('taking tokens within the burst needs no pause, and an excess needs a proportional pause', () => {
  const bucket = new TokenBucket(100, 0);
  expect(bucket.take(60, 1_000, 0)).toBe(0);
  expect(bucket.take(60, 1_000, 0)).toBe(20);
  // After 20 ms the debt is repaid and the bucket is empty.
  expect(bucket.take(50, 1_000, 20)).toBe(50);
  // The refill rate is the one passed to each call, here ten times slower.
  expect(bucket.take(10, 100, 70)).toBeGreaterThan(90);
});

test('an idle bucket accumulates no more than the burst', () => {
  const bucket = new TokenBucket(100, 0);
  expect(bucket.take(200, 1_000, 1_000_000)).toBe(100);
});
