/**
 * A single store write may affect thousands of watch streams. They are served in queue order, a limited number per
 * event loop turn, so that the first responses go out while the rest are being written and other requests can run in
 * between.
 */

const streamsPerTurn = 100;

let waiting: (() => void)[] = [];
let next = 0;

/** Queues `send`, which is called once and never synchronously. `send` must not throw. */
export function soon(send: () => void): void {
  if (waiting.push(send) === 1) setImmediate(serve);
}

function serve(): void {
  const end = Math.min(waiting.length, next + streamsPerTurn);
  while (next < end) waiting[next++]!();
  if (next < waiting.length) {
    setImmediate(serve);
    return;
  }
  waiting = [];
  next = 0;
}
