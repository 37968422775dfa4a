import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { harness } from '../testing/harness.ts';
import { indexByLabels } from './label-index.ts';

test("indexByLabels returns the pods with the selector's rarest label, or all pods in the namespace without a selector", async () => {
  const { client, context, stop } = harness();
  for (const [namespace, name] of ['a/x', 'a/y', 'b/x'].map((key) => key.split('/')))
    client.seed(resources.pods, { metadata: { namespace, name, labels: { team: 't', app: name! } } });
  const pods = context.informers.of<Pod>(resources.pods);
  const candidates = indexByLabels(pods);
  await pods.synced;
  const owner = { metadata: { namespace: 'a', labels: { app: 'y' } } };
  const names = (labels?: Record<string, string>) => candidates(owner, labels).map(({ metadata }) => metadata!.name);
  expect([names({ team: 't', app: 'x' }), names({ app: 'z' }), names()]).toEqual([['x'], [], ['x', 'y']]);
  await stop();
});
