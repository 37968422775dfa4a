import { expect, test } from 'vitest';
import { ResendWindow } from './resend-window.ts';

const chunk = (text: string, resends = 0) => ({ frames: Buffer.from(text), resends });

test('resends data written minutes before a reset, but only the last seconds of data before an orderly close', () => {
  const window = new ResendWindow();
  window.add(chunk('ancient'), 0);
  window.add(chunk('old'), 3_000_000);
  window.add(chunk('new'), 3_600_000);
  expect(window.inDoubt(3_601_000, false)).toEqual([chunk('old', 1), chunk('new', 1)]);
  expect(window.inDoubt(3_601_000, true)).toEqual([chunk('new', 1)]);
});

test("holds no more data than the kernel's socket buffers can, and limits the number of resends", () => {
  const window = new ResendWindow();
  const frames = Buffer.alloc(1 << 20);
  for (let count = 0; count < 50; count++) window.add({ frames, resends: 0 }, 0);
  window.add(chunk('fatal', 3), 0);
  expect(window.inDoubt(0, false).map((one) => one.frames.length)).toEqual(Array(10).fill(frames.length));
});
