import { expect, test, vi } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { FirewallKeeper } from './keeper.ts';

vi.mock('./detect.ts', () => ({
  detectBackends: async () => [{ inspect: async () => undefined, allow: async () => true }],
  inspectFirewalls: async () => [],
}));

test.each([
  ['auto', [expect.stringMatching(/node ports.*"hostFirewall" to "never"/)]],
  ['never', []],
] as const)('in the mode %s, a change of the rules warns only if it exposes node ports', async (mode, expected) => {
  const logger = { info: vi.fn(), warn: vi.fn() };
  const options = { mode, ports: [], dns: [], clock: new ManualClock(), onWarning: vi.fn() };
  const keeper = new FirewallKeeper({ ...options, logger: logger as unknown as Logger });
  keeper.setRanges(['10.128.0.0/24']);
  await vi.waitFor(() => expect(logger.info).toHaveBeenCalled());
  keeper.stop();
  expect(logger.warn.mock.calls.flat()).toEqual(expected);
});
