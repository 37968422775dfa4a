import { expect, it, onTestFinished, vi } from 'vitest';
import { TurnQueue } from './turn-queue.ts';

/** Runs one task per name, each taking 1 ms after some awaits. Returns the tasks completed in each event loop turn. */
async function run(...names: string[]): Promise<string[][]> {
  let nowMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => void vi.restoreAllMocks());
  const queue = new TurnQueue();
  const turns: string[][] = [[]];
  for (const name of names)
    void (async () => {
      await queue.enter(name.split('-')[0]!);
      for (let step = 0; step < 5; step++) await undefined;
      nowMs++;
      turns.at(-1)!.push(name);
    })();
  while (turns.flat().length < names.length) {
    await new Promise(setImmediate);
    turns.push([]);
  }
  return turns;
}

const many = (flow: string, count: number) => Array.from({ length: count }, (_, index) => `${flow}-${index}`);

it('admits 20 callers in each event loop turn without making them wait', async () => {
  const queue = new TurnQueue();
  for (let turn = 0; turn < 5; turn++) {
    expect(many('a', 20).map(() => queue.enter('a'))).toEqual(Array(20).fill(undefined));
    await new Promise(setImmediate);
  }
});

it('makes the next caller wait after a caller with a high cost', () => {
  const queue = new TurnQueue();
  expect(queue.enter('a', 500)).toBeUndefined();
  expect(queue.enter('a')).toBeInstanceOf(Promise);
});

it('spreads a burst of callers over several event loop turns by their running time, and keeps their order', async () => {
  const turns = await run(...many('a', 1_000));
  expect(turns.flat()).toEqual(many('a', 1_000));
  expect(turns.slice(0, 4).map(({ length }) => length)).toEqual([32 + 32, 10, 10, 10]);
});

it('does not keep a flow waiting behind the backlog of another', async () => {
  const [first] = await run(...many('nodes', 1_000), 'user-0');
  expect(first).toContain('user-0');
});

it('does not make a flow wait for its aborted callers', async () => {
  const queue = new TurnQueue();
  const order: string[] = [];
  void queue.enter('first', 1_000);
  for (let count = 0; count < 10; count++) void queue.enter('a', 1, AbortSignal.abort());
  await Promise.all(['a', 'b'].map((flow) => queue.enter(flow)?.then(() => order.push(flow))));
  expect(order).toEqual(['a', 'b']);
});
