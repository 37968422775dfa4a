import { describe, expect, it } from 'vitest';
import { ManualClock } from '../lib/clock.ts';
import { CloudCalls } from './calls.ts';
import { createCloud } from './cloud.ts';
import { CloudError, type NodeIdentity, type Route } from './provider.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

function make(limits = {}) {
  const clock = new ManualClock();
  const end = new AbortController();
  return { clock, end, calls: new CloudCalls(clock, end.signal, limits) };
}

describe('CloudCalls', () => {
  it('limits the rate of calls', async () => {
    const { clock, calls } = make({ callsPerSecond: 2 });
    const begunMs: number[] = [];
    const all = Promise.all([1, 2, 3].map(() => calls.run('asking', async () => begunMs.push(clock.monotonicMs()))));
    for (let i = 0; i < 15; i++) {
      await turn();
      clock.advance(100);
    }
    await all;
    expect(begunMs).toEqual([0, 500, 1_000]);
  });

  it('delays all calls for the retry time that the cloud requests', async () => {
    const { clock, calls } = make({ callsPerSecond: 1_000 });
    let refusals = 1;
    const begunMs: number[] = [];
    const call = async () => {
      begunMs.push(clock.monotonicMs());
      if (refusals-- > 0) throw new CloudError('too many', { retryAfterMs: 5_000 });
      return 'done';
    };
    const first = calls.run('asking', call);
    await turn();
    const second = calls.run('asking', call);
    for (let i = 0; i < 6; i++) {
      await turn();
      clock.advance(1_000);
    }
    expect(await Promise.all([first, second])).toEqual(['done', 'done']);
    expect(begunMs[0]).toBe(0);
    expect(Math.min(...begunMs.slice(1))).toBeGreaterThanOrEqual(5_000);
  });

  it('aborts a call that times out, and names it in the error', async () => {
    const { clock, calls } = make({ timeoutMs: 2_000 });
    let aborted = 0;
    const failure = calls
      .run('listing routes', (signal) => {
        signal.addEventListener('abort', () => aborted++);
        return new Promise(() => undefined);
      })
      .catch((error: Error) => error.message);
    for (let i = 0; i < 30; i++) {
      await turn();
      clock.advance(1_000);
    }
    expect(await failure).toBe('listing routes took longer than 2 s');
    expect(aborted).toBe(3);
  });

  it('does not retry a permanent error', async () => {
    const { calls } = make();
    let asked = 0;
    const refuse = async () => {
      asked++;
      throw new Error('no such zone');
    };
    await expect(calls.run('asking', refuse)).rejects.toThrow(new CloudError('no such zone'));
    expect(asked).toBe(1);
  });
});

describe('createCloud', () => {
  it('batches machine lookups and removes duplicates', async () => {
    const asked: string[][] = [];
    const get = async (nodes: readonly NodeIdentity[]) => {
      asked.push(nodes.map(({ name }) => name));
      return nodes.filter(({ name }) => name !== 'b').map(({ name }) => ({ node: name, state: 'running' as const }));
    };
    const { machines } = createCloud({ name: 'c', machines: { get } }, make().calls);
    const answers = await Promise.all(['a', 'b', 'a'].map((name) => machines!({ name })));
    expect(answers.map((machine) => machine?.node)).toEqual(['a', undefined, 'a']);
    expect(asked).toEqual([['a', 'b']]);
  });

  it('returns the routes of all pages, and fails if a page token repeats', async () => {
    const pages: Record<string, { routes: Route[]; nextPage?: string }> = {
      '': { routes: [{ node: 'a', cidr: '10.0.0.0/24' }], nextPage: 'x' },
      x: { routes: [{ node: 'b', cidr: '10.0.1.0/24' }] },
    };
    const routes = { list: async (page = '') => pages[page]!, create: async () => {}, delete: async () => {} };
    const { clock, calls } = make();
    const list = async () => {
      let result: unknown;
      const settle = (value: unknown) => {
        result = value;
      };
      createCloud({ name: 'c', routes }, calls).routes!.list().then(settle, settle);
      while (result === undefined) {
        await turn();
        clock.advance(100);
      }
      return result;
    };
    expect(await list()).toHaveLength(2);
    pages.x!.nextPage = 'x';
    expect(await list()).toEqual(
      new CloudError("the cloud provider's list of routes repeats a page token or has too many pages"),
    );
  });
});
