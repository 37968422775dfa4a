import { expect, onTestFinished, test, vi } from 'vitest';
import { encodeTrial } from '../../api/upgrade-trial.ts';
import type { ApiClient } from '../../client/types.ts';
import { silentLogger as logger } from '../../lib/logger.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { ClusterLevel } from './cluster-level.ts';
import { runLevelLoop } from './level-loop.ts';
import { automaticLevel, downgradeProblem, knownLevel, levels } from './levels.ts';
import { Trial, trialKey } from './trial.ts';

const patience = { timeout: 20_000 };
const fromLevel = levels.compressedBatches;

function setUp() {
  const { store } = createMemoryStore();
  const [level, trial] = [new ClusterLevel(store), new Trial(store)];
  const others = { known: knownLevel as number | undefined, asked: 0 };
  const levelsAtDeletion: number[] = [];
  const client = {
    async delete() {
      levelsAtDeletion.push(level.current);
      await store.transact({ compare: [], success: [{ type: 'delete', key: trialKey }] });
    },
  } as unknown as ApiClient;
  const put = (text: string) =>
    store.transact({ compare: [], success: [{ type: 'put', key: trialKey, value: Buffer.from(text) }] });
  const record = (isFinalizing: boolean) =>
    put(JSON.stringify(encodeTrial({ fromVersion: '0.2.0', fromLevel, startedAt: '', isFinalizing })));
  /** Starts the loop, and returns a function that ends this leader's term. */
  const lead = () => {
    const term = new AbortController();
    onTestFinished(() => term.abort());
    const askOthers = async () => {
      others.asked++;
      return [others.known];
    };
    const running = runLevelLoop({ term: 1, signal: term.signal, client }, trial, { level, askOthers, logger });
    return () => {
      term.abort();
      return running;
    };
  };
  const raised = () => vi.waitFor(() => expect(level.current).toBeGreaterThan(0), patience);
  return { level, trial, others, levelsAtDeletion, put, record, lead, raised };
}

test('without a trial, the level rises to the automatic level and no further', async () => {
  const { level, lead, raised } = setUp();
  const stop = lead();
  await raised();
  await stop();
  expect(level.current).toBe(automaticLevel);
});

test('a trial holds the level under every leader, and finalizing raises it before the record is deleted', async () => {
  const { level, trial, levelsAtDeletion, record, lead, raised } = setUp();
  await record(false);
  const stop = lead();
  await raised();
  await stop();
  await lead()();
  expect(level.current).toBe(fromLevel);
  expect([trial.holdsBack(fromLevel), trial.holdsBack(fromLevel + 1)]).toEqual([false, true]);
  lead();
  await record(true);
  await vi.waitFor(() => expect(trial.record).toBeUndefined(), patience);
  expect(levelsAtDeletion).toEqual([knownLevel]);
});

test('a finalization waits for every master, and the next leader completes it', async () => {
  const { level, trial, others, record, lead } = setUp();
  await record(true);
  others.known = undefined;
  const stop = lead();
  await vi.waitFor(() => expect(others.asked).toBeGreaterThan(1), patience);
  await stop();
  expect([level.current, trial.holdsBack(knownLevel)]).toEqual([0, true]);
  others.known = knownLevel;
  lead();
  await vi.waitFor(() => expect(trial.record).toBeUndefined(), patience);
  expect(level.current).toBe(knownLevel);
});

test.each(['{}', '{"data":{"fromLevel":"six"}}', 'k8s:enc:unreadable'])(
  'the damaged record %s holds everything back',
  async (text) => {
    const { trial, put } = setUp();
    await put(text);
    expect([trial.holdsBack(levels.encryptedValues), trial.record?.isFinalizing]).toEqual([true, false]);
  },
);

test.each([
  [levels.version03, '0.2.0', true],
  [levels.version03, '0.3.0', false],
  [levels.version03, '0.10.0', false],
  [levels.kubernetes137, '0.2.0', false],
  [levels.kubernetes137, '0.1.0', true],
  [levels.released, '0.1.0', false],
])('at level %i, a restart into version %s is refused: %s', (level, version, isRefused) => {
  expect(downgradeProblem(level, version) !== undefined).toBe(isRefused);
});
