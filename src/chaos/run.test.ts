import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { renderHtml } from './report/html.ts';
import { renderText } from './report/text.ts';
import { type ChaosOptions, runChaos } from './run.ts';
import { type ChaosTarget, OutcomeError, type RegisterStore } from './types.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Runs on simulated time against a store that keeps nothing, and refuses every request while `isDown`. */
async function run(isDown: (atMs: number, killed: number) => boolean, options: Partial<ChaosOptions> = {}) {
  const startMs = performance.now();
  const killed = new Set<string>();
  const respond = async () => {
    if (isDown(performance.now() - startMs, killed.size)) throw new OutcomeError('refused', 'no leader');
  };
  const ignore = async () => {};
  const target: ChaosTarget = {
    masters: ['m1', 'm2', 'm3'],
    unavailable: () => undefined,
    unexpectedEnds: () => [],
    state: async (master) =>
      killed.has(master)
        ? undefined
        : { role: master === 'm1' ? 'leader' : 'follower', term: 1, revision: 1, stateHash: 'a' },
    kill: async (master) => void killed.add(master),
    start: async (master) => void killed.delete(master),
    ...{ stop: ignore, pause: ignore, resume: ignore, block: ignore, shape: ignore, disk: ignore, clock: ignore },
  };
  const store: RegisterStore = {
    via: 'm2',
    perform: () => respond().then(() => ({ succeeded: true })),
    list: async () => ({ revision: 0, items: new Map() }),
    async *watch() {},
    close() {},
  };
  const access = { name: 'API', open: () => store, openEach: () => [store], prepare: ignore, cleanUp: respond };
  const load = { seed: 1, durationMs: 10_000, everyMs: 20_000, clients: 2, operationsPerSecond: 50 };
  const running = runChaos(target, [access], { ...load, faults: [], maxGapMs: 3_000, ...options });
  await vi.advanceTimersByTimeAsync(120_000);
  const result = await running;
  return { result, check: result.apis[0]!.checks.find(({ name }) => name === 'writes available')! };
}

test('a gap below the limit passes, and the first leader does not count as an election', async () => {
  const { result, check } = await run((atMs) => atMs > 2_000 && atMs < 4_000);
  expect(check.ok).toBe(true);
  expect(result.elections).toBe(0);
  expect(renderText(result)).toMatch(/\d+ refused: no leader/);
});

test('a long gap before the first write fails the availability check', async () => {
  expect((await run((atMs) => atMs < 4_000)).check.ok).toBe(false);
});

test.each([0, 5_000, 9_500])(
  'an outage from %i ms until the end of the run fails the check, and a report is still produced',
  async (fromMs) => {
    const { result, check } = await run((atMs) => atMs >= fromMs);
    expect(check).toMatchObject({ ok: false, findings: [expect.stringContaining('until the end of the run')] });
    expect(result.apis[0]!.measures.longestGaps[0]!.untilEnd).toBe(true);
    expect(renderText(result)).toContain('the test data was not removed');
  },
);

test('a cluster that cannot fail over fails the check, even if the fault was planned to be short', async () => {
  const { result, check } = await run((_, killed) => killed > 0, { faults: ['kill'] });
  expect(check).toMatchObject({ ok: false, findings: [expect.stringContaining('kill m1')] });
  expect(renderHtml(result)).toContain('m1 does not respond');
});

test('time without a quorum does not count, but a slow recovery does', async () => {
  const options = { faults: ['kill-all'], maxGapMs: 190, operationsPerSecond: 400, durationMs: 5_000 } as const;
  const { result, check } = await run((_, killed) => killed > 0, options);
  expect(result.apis[0]!.measures.longestGaps[0]!.lengthMs).toBeGreaterThan(options.maxGapMs);
  expect(check.ok).toBe(true);
  expect((await run((atMs) => atMs > 2_000 && atMs < 4_000, options)).check.ok).toBe(false);
});

test('both reports name the faults that did not run', async () => {
  const unavailable = [{ kind: 'loss', reason: 'nft is missing' }] as const;
  const { result } = await run(() => false, { faults: ['partition'], durationMs: 2_000, unavailable });
  for (const report of [renderText(result), renderHtml(result)]) {
    expect(report).toContain('Not run: loss: nft is missing');
    expect(report).toContain('Not run: partition: the run was too short');
  }
});
