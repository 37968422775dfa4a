import { expect, it, vi } from 'vitest';
import type { Node } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import { ManualClock, systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { NodeStatusKeeper } from './node-status-keeper.ts';

it("accepts a new session's reports although the cache misses the previous session's", async () => {
  const { client } = await createTestApi();
  const stored = () => client.get<Node>(resources.nodes, { name: 'n1' });
  let cached: Node | undefined;
  const reportInNewSession = async (volume: string) => {
    const keeper = new NodeStatusKeeper({
      client,
      source: { node: () => cached },
      nodeName: 'n1',
      isHeard: () => true,
      clock: systemClock,
      logger: silentLogger,
      signal: new AbortController().signal,
    });
    await keeper.register({});
    await keeper.report({ volumesInUse: [volume] });
  };
  await reportInNewSession('a');
  cached = await stored();
  await reportInNewSession('b');
  await reportInNewSession('c');
  expect((await stored()).status?.volumesInUse).toEqual(['c']);
});

it('creates the Node for a Hello only while the node is heard', async () => {
  const { client } = await createTestApi();
  const clock = new ManualClock();
  let isHeard = false;
  const keeper = new NodeStatusKeeper({
    client,
    source: { node: () => undefined },
    nodeName: 'n1',
    isHeard: () => isHeard,
    clock,
    logger: silentLogger,
    signal: new AbortController().signal,
  });
  const setTimer = vi.spyOn(clock, 'setTimer');
  const registered = keeper.register({});
  await expect.poll(() => setTimer.mock.calls.length).toBe(1);
  expect((await client.list(resources.nodes)).items).toEqual([]);
  isHeard = true;
  clock.advance(60_000);
  await registered;
  expect((await client.list(resources.nodes)).items).toHaveLength(1);
});
