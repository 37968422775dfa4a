import { expect, test } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { TokenRegistry } from './token-registry.ts';

test('only unexpired tokens count toward the limit, and the token that expired first is deleted to make room', async () => {
  const clock = new ManualClock(1_000_000);
  const tokens = new TokenRegistry(createMemoryStore().store, clock);
  const create = async (lifeMs: number) => (await tokens.create('worker', lifeMs, 'a'.repeat(52))).token;
  const [second, first] = [await create(2_000), await create(1_000)];
  for (let count = 2; count < 100; count++) await create(60_000);
  await expect(create(60_000)).rejects.toThrow('limit of 100 tokens');
  clock.advance(2_000);
  await create(60_000);
  await expect(tokens.check(first)).rejects.toThrow('does not know the token');
  await expect(tokens.check(second)).rejects.toThrow('the token expired at');
  await create(60_000);
  await expect(create(60_000)).rejects.toThrow('limit of 100 tokens');
  expect(await tokens.list()).toHaveLength(100);
});
