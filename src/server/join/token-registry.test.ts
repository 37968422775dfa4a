import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { formatJoinToken, secretHash } from './join-token.ts';
import { createPresharedToken } from './preshared-token.ts';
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

/** The only prefix that masters of 0.2.0 read. They revoke a token by deleting its key. */
const releasedPrefix = '/registry/trimast/join-tokens/';

function withPresharedToken() {
  const clock = new ManualClock(1_000_000);
  const { store } = createMemoryStore();
  const { secret, ...token } = createPresharedToken('worker', clock.nowMs() + 60_000);
  const order = { ...token, secretHash: secretHash(secret), proof: 'ab'.repeat(32) };
  const text = formatJoinToken({ ...token, secret, authority: 'a'.repeat(52) });
  return { clock, store, order, text, tokens: new TokenRegistry(store, clock) };
}

test('a pending token admits nobody until it is registered as valid', async () => {
  const { store, tokens, order, text } = withPresharedToken();
  await tokens.register({ ...order, isPending: true });
  await expect(tokens.check(text)).rejects.toThrow('does not know the token');
  expect([store.get(releasedPrefix + order.id), tokens.proofOf(order.id)]).toEqual([undefined, undefined]);
  await tokens.register(order);
  await tokens.register({ ...order, isPending: true });
  expect((await tokens.check(text)).id).toBe(order.id);
});

test.each([true, false])('a revoked token cannot be registered again (pending: %s)', async (isPending) => {
  const { store, tokens, order } = withPresharedToken();
  await tokens.register({ ...order, isPending });
  await tokens.revoke(order.id);
  for (const again of [true, false])
    await expect(tokens.register({ ...order, isPending: again })).rejects.toMatchObject({ reason: 'Gone' });
  expect(store.get(releasedPrefix + order.id)).toBeUndefined();
  await expect(tokens.revoke(order.id)).rejects.toThrow(`there is no token ${order.id}`);
});

test('a token that a master of 0.2.0 revoked cannot be registered again', async () => {
  const { store, tokens, order } = withPresharedToken();
  await tokens.register(order);
  await store.transact({ compare: [], success: [{ type: 'delete', key: releasedPrefix + order.id }] });
  await expect(tokens.register(order)).rejects.toThrow('was revoked');
});

test('a revocation wins over a concurrent registration', async () => {
  const { tokens, order } = withPresharedToken();
  await tokens.register({ ...order, isPending: true });
  const [revoked] = await Promise.allSettled([tokens.revoke(order.id), tokens.register(order)]);
  expect([revoked.status, await tokens.list()]).toEqual(['fulfilled', []]);
});

test('the number of remembered tokens is limited, and they are forgotten a week after their expiry', async () => {
  const { clock, tokens, order } = withPresharedToken();
  const add = () =>
    tokens.register({ ...order, ...createPresharedToken('worker', clock.nowMs() + 60_000), isPending: true });
  for (let count = 0; count < 200; count++) await add();
  clock.advance(7 * 24 * 3_600_000);
  await expect(add()).rejects.toThrow('limit of 200 pre-shared tokens');
  clock.advance(61_000);
  await add();
});

test('the stored history of the fixture is understood', async () => {
  const { store, tokens, order } = withPresharedToken();
  const fixture = readFileSync(new URL('testdata/preshared-history.json', import.meta.url), 'utf8');
  for (const [key, text] of Object.entries<string>(JSON.parse(fixture)))
    await store.transact({ compare: [], success: [{ type: 'put', key, value: Buffer.from(text) }] });
  await expect(tokens.register({ ...order, id: 'revokedx', secretHash: 'cd'.repeat(32) })).rejects.toThrow('revoked');
  await expect(tokens.revoke('pendingx')).resolves.toBeUndefined();
});
