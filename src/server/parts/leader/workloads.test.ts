/** Tests the loops of a new leader whose watches lagged while it was a follower, on the real API and store. */
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { resources } from '../../../api/types.ts';
import { createTestApi } from '../../../apiserver/testing/test-api.ts';
import type { ApiClient } from '../../../client/types.ts';
import { controllerNames } from '../../../controllers/index.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';
import { workloads } from './workloads.ts';

const namespace = 'default';
const patience = { timeout: 20_000, interval: 10 };

test("a new leader's controllers see the changes that its watches missed while it was a follower", async () => {
  const { api, client } = await createTestApi();
  const leading = new AbortController();
  onTestFinished(() => leading.abort());
  const { signal } = leading;
  let isFollowing = true;
  const lagging = new Set<string>();
  const watch: ApiClient['watch'] = async function* (resource, options) {
    if (!isFollowing) return yield* client.watch(resource, options);
    lagging.add(resource.resource);
    await once(options.signal!, 'abort');
  };
  const config = {
    network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
    disable: controllerNames.filter((name) => name !== 'disruption'),
  };
  const dispatcher = { pods: () => [], podsListed: async () => undefined };
  const parts = [
    { config, logger },
    { api, client: { list: client.list.bind(client), watch } },
    {},
    { dispatcher },
    {},
  ];
  const all = workloads(...(parts as unknown as Parameters<typeof workloads>));
  // The fake parts above support only these two loops.
  const loops = all.filter(({ name }) => name === 'scheduler' || name === 'controllers');
  for (const loop of loops) loop.prepare?.(signal);
  await expect.poll(() => lagging, patience).toContain('poddisruptionbudgets');

  const budget = { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { namespace, name: 'late' } };
  await client.create(resources.podDisruptionBudgets, { ...budget, spec: { minAvailable: 1, selector: {} } });
  isFollowing = false;
  for (const loop of loops) void loop.start({ client, term: 1, signal });

  await expect
    .poll(() => client.get(resources.podDisruptionBudgets, budget.metadata), patience)
    .toMatchObject({ status: { observedGeneration: 1, desiredHealthy: 1 } });
});
