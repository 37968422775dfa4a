import { expect, it, onTestFinished, vi } from 'vitest';
import { resources } from '../api/types.ts';
import { createTestApi, pod } from './testing/test-api.ts';

const names = Array.from({ length: 500 }, (_, index) => `pod-${index}`);
const key = (name: string) => ({ namespace: 'default', name });

it('concurrent creates, updates and deletions are spread over several event loop turns', async () => {
  const { client, store } = await createTestApi();
  // Simulates one millisecond per write, independent of the host's speed.
  const transact = vi.spyOn(store, 'transact');
  vi.spyOn(performance, 'now').mockImplementation(() => transact.mock.calls.length);
  vi.spyOn(process, 'threadCpuUsage').mockImplementation(() => ({ user: performance.now() * 1_000, system: 0 }));
  onTestFinished(() => void vi.restoreAllMocks());
  const mostPerTurn = async (write: (name: string) => Promise<unknown>) => {
    let before = transact.mock.calls.length;
    const end = before + names.length;
    const done = Promise.all(names.map(write));
    let most = 0;
    while (before < end) {
      await new Promise(setImmediate);
      most = Math.max(most, transact.mock.calls.length - before);
      before = transact.mock.calls.length;
    }
    await done;
    return most;
  };
  const labelled = { metadata: { labels: { a: 'b' } } };
  expect(await mostPerTurn((name) => client.create(resources.pods, pod(name)))).toBeLessThan(100);
  expect(await mostPerTurn((name) => client.patch(resources.pods, key(name), 'merge', labelled))).toBeLessThan(100);
  expect(await mostPerTurn((name) => client.delete(resources.pods, key(name)))).toBeLessThan(100);
}, 60_000);
