import { expect, it, onTestFinished } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { controllerReference } from '../shared/owners.ts';
import { harness } from '../testing/harness.ts';
import { Owned } from './owned.ts';

it('does not count a copy in another namespace as owned, although it names the owner', async () => {
  const h = harness();
  onTestFinished(() => h.stop());
  const owner = { metadata: { namespace: 'blue', name: 'db', uid: 'db-uid' } };
  const ownerReferences = [controllerReference(owner, 'apps/v1', 'StatefulSet')];
  for (const namespace of ['blue', 'green'])
    h.client.seed<Pod>(resources.pods, { metadata: { namespace, name: 'db-0', ownerReferences } });
  const pods = new Owned<Pod>(h.context, { resource: resources.statefulSets, kind: 'StatefulSet' }, resources.pods);
  await pods.informer.synced;
  expect(pods.of(owner).map(({ metadata }) => metadata?.namespace)).toEqual(['blue']);
});
