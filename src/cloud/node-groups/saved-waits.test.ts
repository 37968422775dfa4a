import { expect, it } from 'vitest';
import { resumedStallMs } from './saved-waits.ts';

it('leaves a new leader a minute to see a drain progress', () => {
  const stalled = (seconds: string) => ({ metadata: { annotations: { 'trimast.io/drain-waited-seconds': seconds } } });
  expect(resumedStallMs(stalled('120'), 600_000)).toBe(120_000);
  expect(resumedStallMs(stalled('600'), 600_000)).toBe(540_000);
});
