import { expect, test } from 'vitest';
import { soon } from './fan-out.ts';

test('serves all streams in order, and yields to other work in between', async () => {
  const served: number[] = [];
  let othersAt = 0;
  for (let stream = 0; stream < 1_000; stream++) soon(() => served.push(stream));
  setImmediate(() => {
    othersAt = served.length;
  });
  // A callback that is queued while the others are being served runs last.
  soon(() => soon(() => served.push(-1)));
  expect(served).toEqual([]);
  while (!served.includes(-1)) await new Promise((resolve) => setImmediate(resolve));
  expect(served).toEqual([...Array.from({ length: 1_000 }, (_, stream) => stream), -1]);
  expect(othersAt).toBeLessThan(1_000);
});
