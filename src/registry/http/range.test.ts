import { expect, test } from 'vitest';
import { chunkStart, parseRange } from './range.ts';

test.each([
  ['bytes=500-1499', { start: 500, end: 1500 }],
  ['bytes=500-', { start: 500, end: 2048 }],
  ['bytes=-500', { start: 1548, end: 2048 }],
  ['bytes=2000-5000', { start: 2000, end: 2048 }],
  ['bytes=0-0', { start: 0, end: 1 }],
  ['bytes=500-0', 'none'],
  ['bytes=5000-10000', 'none'],
  ['bytes=-0', 'none'],
  ['bytes=0-1,5-6', undefined],
  ['bytes=-', undefined],
  [undefined, undefined],
])('for a blob of 2048 bytes, the Range header %s is parsed as %j', (header, range) =>
  expect(parseRange(header, 2048)).toEqual(range),
);

test.each([
  ['0-1023', 0],
  ['1024-2047', 1024],
  ['bytes 5-9/10', 5],
  ['5', undefined],
  [undefined, undefined],
])('a chunk with the Content-Range "%s" starts at offset %s', (header, start) =>
  expect(chunkStart(header)).toBe(start),
);
