import { Socket } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { closeWhenIdle } from './close-idle.ts';

afterEach(() => vi.useRealTimers());

test('a connection stays open while bytes pass in either direction, and is closed when idle', () => {
  vi.useFakeTimers();
  const socket = new Socket();
  const counted = { bytesRead: 0, bytesWritten: 0, destroy: () => socket.destroy(), once: socket.once.bind(socket) };
  closeWhenIdle(counted, 1_000);
  for (const direction of ['bytesRead', 'bytesWritten'] as const) {
    counted[direction]++;
    vi.advanceTimersByTime(1_000);
    expect(socket.destroyed).toBe(false);
  }
  vi.advanceTimersByTime(1_000);
  expect(socket.destroyed).toBe(true);
});
