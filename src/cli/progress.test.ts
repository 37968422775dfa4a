import { expect, it, onTestFinished, vi } from 'vitest';
import { Progress } from './progress.ts';

it("reports a long step's progress every five seconds", () => {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const progress = new Progress();
  for (; nowMs <= 12_000; nowMs += 1_000) progress.meanwhile(`${nowMs / 1_000} of 20`);
  expect(write.mock.calls.map(([text]) => String(text).trim())).toEqual([
    '5.00 s  ... 5 of 20',
    '10.00 s  ... 10 of 20',
  ]);
});
