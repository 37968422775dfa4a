import { expect, it } from 'vitest';
import type { Node } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import { systemClock } from '../lib/clock.ts';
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
