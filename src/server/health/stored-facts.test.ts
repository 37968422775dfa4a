import { expect, test } from 'vitest';
import { encodeForStorage } from '../../api/storage-codec.ts';
import { resources } from '../../api/types.ts';
import { objectKey } from '../../apiserver/keys.ts';
import type { Selection } from '../../health/check.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { StoredFacts } from './stored-facts.ts';

test('a read decodes only the objects that have changed, across pages, and forgets deleted ones', async () => {
  const { store } = createMemoryStore();
  const keyOf = (name: string) => objectKey(resources.nodes, undefined, name);
  const put = (name: string, state: string) => {
    const value = encodeForStorage({ apiVersion: 'v1', kind: 'Node', metadata: { name, labels: { state } } });
    return store.transact({ compare: [], success: [{ type: 'put', key: keyOf(name), value }] });
  };
  let decoded = 0;
  const broken: Selection<string> = {
    resource: resources.nodes,
    select({ metadata }) {
      decoded++;
      return metadata!.labels!.state === 'broken' ? metadata!.name : undefined;
    },
  };
  await Promise.all(Array.from({ length: 600 }, (_, index) => put(`n${index}`, index === 99 ? 'broken' : 'fine')));
  const facts = new StoredFacts(store);
  expect([await facts.read(broken), await facts.read(broken), decoded]).toEqual([['n99'], ['n99'], 600]);

  await put('n1', 'broken');
  await put('n10', 'broken');
  await store.transact({ compare: [], success: [{ type: 'delete', key: keyOf('n99') }] });
  expect([await facts.read(broken), decoded]).toEqual([['n1', 'n10'], 602]);
  expect(await facts.read({ ...broken, only: { name: 'n1' } })).toEqual(['n1']);
});
