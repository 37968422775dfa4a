import { expect, it } from 'vitest';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { createTestApi, pod } from '../apiserver/testing/test-api.ts';
import type { ApiClient } from '../client/types.ts';
import { systemClock as clock } from '../lib/clock.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { AssignmentSource } from './assignment-source.ts';
import { CatchUp } from './catch-up.ts';
import { maxCatchUpPods } from './limits.ts';

it('lists at most maxCatchUpPods pods, and still waits until the cache has every committed pod', async ({
  onTestFinished,
}) => {
  const { client, find } = await createTestApi();
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const { signal } = abort;
  const source = new AssignmentSource({ client, find, clock, logger, signal });
  source.start();
  await source.ready(signal);
  let read = 0;
  const list: ApiClient['list'] = async (resource, options) => {
    const page = await client.list<never>(resource, options);
    read += page.items.length;
    return page;
  };
  const catchUp = new CatchUp({ list } as ApiClient, source, { clock, logger, signal });
  const names = Array.from({ length: maxCatchUpPods + 10 }, (_, index) => `pod-${index}`);
  await Promise.all(names.map((name) => client.create<Pod>(resources.pods, pod(name))));
  // Write another resource, so that the store's revision is not that of any pod.
  await client.patch(resources.namespaces, { name: 'default' }, 'merge', { metadata: { labels: { a: 'b' } } });
  await Promise.all([catchUp.wait(signal), catchUp.wait(signal)]);
  expect([read, source.pods().length]).toEqual([maxCatchUpPods, names.length]);
}, 60_000);
