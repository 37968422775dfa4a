import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { compressBatch, encodeBatch, isBatch, plainLength, splitBatch } from './batch.ts';
import { createMemoryStore } from './testing/memory-proposer.ts';
import type { Transaction, TransactionResult } from './types.ts';

const put = (key: string, value = key): Transaction => ({
  compare: [],
  success: [{ type: 'put', key, value: Buffer.from(value) }],
});
const turn = () => new Promise((resolve) => setImmediate(resolve));

test('a batch holds its commands in order', () => {
  const commands = [Buffer.from([1, 2, 3]), Buffer.from([2]), Buffer.alloc(300, 1)];
  const batch = encodeBatch(commands);
  expect([isBatch(batch), isBatch(commands[0]!)]).toEqual([true, false]);
  expect(splitBatch(batch).map((command) => Buffer.from(command))).toEqual(commands);
  expect(() => splitBatch(batch.subarray(0, batch.length - 1))).toThrow('malformed');
});

test('a compressed batch holds the same commands, and reports its uncompressed length', () => {
  const commands = [Buffer.from([1, 2, 3]), Buffer.alloc(200_000, 1)];
  const batch = encodeBatch(commands);
  const compressed = compressBatch(batch);
  expect(compressed.length).toBeLessThan(1_000);
  expect(isBatch(compressed)).toBe(true);
  expect(splitBatch(compressed).map((command) => Buffer.from(command))).toEqual(commands);
  expect([compressed, batch, commands[0]!].map(plainLength)).toEqual([batch.length, batch.length, 3]);
});

test('a compressed batch with a wrong length, truncated data or nested compression is rejected', () => {
  const compressed = Buffer.from(compressBatch(encodeBatch([Buffer.alloc(40, 1), Buffer.alloc(40, 2)])));
  const saying = (...length: number[]) => Buffer.concat([Buffer.from([0x81, ...length]), compressed.subarray(2)]);
  expect(splitBatch(saying(83))).toHaveLength(2);
  const wrong = [
    saying(82),
    saying(84),
    saying(0),
    saying(0xff, 0xff, 0xff, 0x7f),
    compressed.subarray(0, -3),
    compressBatch(compressed),
  ];
  for (const bytes of wrong) expect(() => splitBatch(bytes)).toThrow('malformed');
});

test('large batches are compressed once all members support it, except for the 8 batches after an incompressible one', async () => {
  let isKnown = false;
  const { store, proposer } = createMemoryStore({ mayCompress: () => isKnown });
  const isCompressed = async (value: (key: string) => string) => {
    await Promise.all([...'abcdefgh'].map((key) => store.transact(put(key, value(key)))));
    const { command } = proposer.log.at(-1)!;
    return plainLength(command) > command.length;
  };
  const alike = (key: string) => key.repeat(2_000);
  expect(await isCompressed(alike)).toBe(false);
  isKnown = true;
  expect(await isCompressed((key) => key.repeat(100))).toBe(false);
  expect(await isCompressed(alike)).toBe(true);
  expect(await isCompressed(() => randomBytes(2_000).toString('base64'))).toBe(false);
  const afterwards = [];
  for (let count = 0; count < 10; count++) afterwards.push(await isCompressed(alike));
  expect(afterwards.indexOf(true)).toBe(8);

  const other = createMemoryStore();
  for (const entry of proposer.log) other.stateMachine.apply(entry);
  expect(other.store.stateHash().hash).toBe(store.stateHash().hash);
  expect(Buffer.from(other.store.get('h')!.value).toString()).toBe(alike('h'));
});

test('writes of one event loop turn share a log entry, and each has its own revision and result', async () => {
  const { store, proposer } = createMemoryStore();
  const guarded: Transaction = {
    compare: [{ key: 'a', target: 'version', operator: '=', operand: 1 }],
    ...{ success: put('a', 'again').success, failure: [] },
  };
  const results = await Promise.all([
    store.transact(put('a')),
    store.transact(put('b')),
    store.transact(guarded),
    store.transact(guarded),
  ]);
  expect(results.map(({ revision, succeeded }) => [revision, succeeded])).toEqual([
    [2, true],
    [3, true],
    [4, true],
    [4, false],
  ]);
  expect(proposer.log.length).toBe(1);
});

test('a refused write does not affect the others in its batch', async () => {
  const { store } = createMemoryStore();
  const missing: Transaction = {
    compare: [],
    success: [{ type: 'put', key: 'x', value: Buffer.from(''), leaseId: 77n }],
  };
  const settled = await Promise.allSettled([
    store.transact(put('a')),
    store.transact(missing),
    store.transact(put('b'), { fenceTerm: 99 }),
    store.transact(put('c')),
  ]);
  expect(settled.map((one) => (one.status === 'rejected' ? one.reason.code : one.value.revision))).toEqual([
    2,
    'lease-not-found',
    'fenced',
    3,
  ]);
});

test('a replica that applies the batch reaches the same state', async () => {
  const one = createMemoryStore();
  await Promise.all([...'abcdef'].map((key) => one.store.transact(put(key))));
  const other = createMemoryStore();
  for (const entry of one.proposer.log) other.stateMachine.apply(entry);
  expect(other.store.stateHash().hash).toBe(one.store.stateHash().hash);
});

test('submit calls back once and asynchronously, even for an invalid transaction', async () => {
  const { store, proposer } = createMemoryStore();
  const calls: string[] = [];
  const note = (name: string) => (error: unknown, result: TransactionResult | undefined) =>
    void calls.push(`${name} ${result?.revision ?? (error as { code: string }).code}`);
  store.submit(put(''), note('empty'));
  store.submit(put('a'), note('a'));
  expect(calls).toEqual([]);
  await turn();
  await turn();
  await turn();
  expect(calls.toSorted()).toEqual(['a 2', 'empty invalid']);
  proposer.setFailure('unknown');
  store.submit(put('b'), note('b'));
  store.submit(put('c'), note('c'));
  await turn();
  await turn();
  expect(calls.slice(2)).toEqual(['b unknown-outcome', 'c unknown-outcome']);
});
