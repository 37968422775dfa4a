import { expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { HANDSHAKES_AT_ONCE, HandshakeQueue, STALLED_QUEUE_MS } from './handshake-queue.ts';

it('the handshake queue keeps nodes waiting while handshakes succeed, and rejects them when it stalls', async () => {
  const clock = new ManualClock();
  const queue = new HandshakeQueue('master:6444');
  const { signal } = new AbortController();
  const running: (() => void)[] = [];
  const failures: string[] = [];
  for (let node = 0; node < HANDSHAKES_AT_ONCE + 5; node++)
    queue
      .run(() => new Promise<void>((resolve) => running.push(resolve)), clock, signal)
      .catch((error: Error) => failures.push(error.message));
  const pass = async () => {
    await new Promise(setImmediate);
    clock.advance(STALLED_QUEUE_MS);
    await new Promise(setImmediate);
  };
  await new Promise(setImmediate);
  for (let done = 0; done < 3; done++) {
    running.shift()!();
    await pass();
  }
  expect([running.length, failures]).toEqual([HANDSHAKES_AT_ONCE, []]);
  await pass();
  expect(failures).toEqual(
    Array(2).fill('timed out waiting to connect to master:6444: too many nodes in this process are connecting to it'),
  );
});
