import { afterEach, beforeEach, expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { reportLifeMs, suspicionProbeMs } from '../limits.ts';
import { Suspicions } from './suspicions.ts';

const clock = new ManualClock();
let abort: AbortController;
let gone: Set<string>;
let nodes: string[];
let told: string[];
let asked: string[];
beforeEach(() => {
  abort = new AbortController();
  gone = new Set();
  nodes = ['a', 'b', 'c'];
  told = [];
  asked = [];
});
afterEach(() => {
  abort.abort();
  clock.advance(suspicionProbeMs);
});

function start(): Suspicions {
  return new Suspicions({
    clock,
    logger: silentLogger,
    signal: abort.signal,
    nodes: () => nodes.map((name) => ({ name, host: name, port: 1 })),
    heardMs: () => 1_000,
    onChange: (suspects) => told.push(suspects.join()),
    answers: async (host) => {
      asked.push(host);
      return !gone.has(host);
    },
  });
}

/** Advances the clock so that the master probes the reported nodes once. */
async function look(): Promise<void> {
  for (let i = 0; i < 20; i++) await Promise.resolve();
  clock.advance(suspicionProbeMs);
  for (let i = 0; i < 20; i++) await Promise.resolve();
}

it('probes a node that its watchers cannot reach, marks it as suspect, and clears the suspicion when it responds', async () => {
  const suspicions = start();
  gone.add('c');
  suspicions.reported('a', ['c']);
  await look();
  expect(told).toEqual([]);
  suspicions.reported('b', ['c']);
  await look();
  expect(told).toEqual(['c']);
  expect(suspicions.suspects).toEqual(['c']);
  gone.clear();
  await look();
  expect(told).toEqual(['c', '']);
});

it('probes nothing without reports, clears a suspicion when its reports are withdrawn or expire, and then stops probing', async () => {
  const suspicions = start();
  suspicions.reported('a', []);
  await look();
  expect(asked).toEqual([]);
  gone.add('c');
  for (const reporter of ['a', 'b']) suspicions.reported(reporter, ['c']);
  await look();
  for (const reporter of ['a', 'b']) suspicions.reported(reporter, []);
  await look();
  expect(told).toEqual(['c', '']);
  for (const reporter of ['a', 'b']) suspicions.reported(reporter, ['c']);
  await look();
  clock.advance(reportLifeMs);
  await look();
  await look();
  expect(told).toEqual(['c', '', 'c', '']);
  const before = asked.length;
  await look();
  expect(asked).toHaveLength(before);
});

it('probes neither unknown nodes nor a node that reports itself', async () => {
  const suspicions = start();
  suspicions.reported('a', ['stranger']);
  suspicions.reported('c', ['c']);
  await look();
  expect(asked).toEqual([]);
});

it('a node that reports its own link down is cut off but not suspect, until the report is withdrawn or expires', async () => {
  const suspicions = start();
  suspicions.reported('a', ['a']);
  await look();
  expect([[...suspicions.cutOff], suspicions.suspects]).toEqual([['a'], []]);
  suspicions.reported('a', []);
  expect([...suspicions.cutOff]).toEqual([]);
  suspicions.reported('a', ['a']);
  clock.advance(reportLifeMs + 1);
  expect([...suspicions.cutOff]).toEqual([]);
});

it('a node that most of its watchers cannot reach is cut off, even if this master reaches it', async () => {
  const suspicions = start();
  suspicions.reported('a', ['c']);
  expect([...suspicions.cutOff]).toEqual([]);
  suspicions.reported('b', ['c']);
  await look();
  expect([[...suspicions.cutOff], suspicions.suspects]).toEqual([['c'], []]);
});
