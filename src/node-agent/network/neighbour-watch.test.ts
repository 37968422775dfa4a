import { expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { NetworkView } from '../../network/view.ts';
import { NeighbourWatch } from './neighbour-watch.ts';

function node(name: string) {
  return {
    resource: 'nodes',
    key: name,
    object: {
      metadata: { name, resourceVersion: '1' },
      status: { addresses: [{ type: 'InternalIP', address: name }], daemonEndpoints: { kubeletEndpoint: { Port: 1 } } },
    },
  };
}

it('reports a node after two missed probes, and clears it when the node recovers or is deleted', async () => {
  const clock = new ManualClock();
  const view = new NetworkView();
  view.apply(['me', 'a', 'b'].map(node), 1n);
  const gone = new Set<string>();
  const told: string[] = [];
  const watch = new NeighbourWatch({
    nodeName: 'me',
    view,
    clock,
    onChange: (unreachable) => told.push(unreachable.join()),
    answers: async (host) => !gone.has(host),
  });
  const rounds = async (count: number) => {
    for (let i = 0; i < count; i++) {
      for (let turn = 0; turn < 20; turn++) await Promise.resolve();
      clock.advance(300);
    }
    for (let turn = 0; turn < 20; turn++) await Promise.resolve();
  };
  gone.add('b');
  await rounds(1);
  gone.clear();
  await rounds(2);
  expect(told).toEqual([]);
  gone.add('a').add('b');
  await rounds(3);
  expect(told).toEqual(['a,b']);
  gone.delete('a');
  await rounds(1);
  expect(told).toEqual(['a,b', 'b']);
  view.apply([{ resource: 'nodes', key: 'b', object: undefined }], 2n);
  await rounds(2);
  expect(told).toEqual(['a,b', 'b', '']);
  watch.stop();
});
