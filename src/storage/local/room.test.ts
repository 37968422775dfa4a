import { expect, test } from 'vitest';
import { roomOf } from './room.ts';

const disk = { sizeBytes: 1000, freeBytes: 900, isShared: false, held: [] };

test('nearly all of a dedicated disk is available, while a shared disk keeps a reserve for the system', () => {
  expect(roomOf(disk)).toBe(890);
  expect(roomOf({ ...disk, isShared: true })).toBe(750);
});

test('committed capacity counts in full, whether or not it was written', () => {
  const promised = { promisedBytes: 400, usedBytes: 0 };
  expect(roomOf({ ...disk, held: [promised] })).toBe(490);
  expect(roomOf({ ...disk, freeBytes: 600, held: [{ ...promised, usedBytes: 300 }] })).toBe(490);
});

test('space used by other files reduces the capacity, but never below zero', () => {
  expect(roomOf({ ...disk, freeBytes: 300, held: [{ promisedBytes: 400, usedBytes: 0 }] })).toBe(0);
});

test('a volume that uses more than its capacity, for block metadata, frees no space for others', () => {
  expect(roomOf({ ...disk, held: [{ promisedBytes: 100, usedBytes: 110 }] })).toBe(890);
});
