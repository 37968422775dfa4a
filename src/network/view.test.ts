import { expect, it } from 'vitest';
import type { TypedObject } from '../api/types.ts';
import { type NetworkChange, NetworkView, type ToldObject } from './view.ts';

const told = (resource: string, name: string, resourceVersion?: number): ToldObject => ({
  resource,
  key: `default/${name}`,
  object:
    resourceVersion === undefined
      ? undefined
      : ({ metadata: { namespace: 'default', name, resourceVersion: String(resourceVersion) } } as TypedObject),
});

function recorded(view: NetworkView) {
  const seen: { text: string; complete: boolean }[] = [];
  const show = ({ resource, key, old, object }: NetworkChange) =>
    `${resource} ${key} ${old?.metadata?.resourceVersion ?? '-'}>${object?.metadata?.resourceVersion ?? '-'}`;
  view.subscribe((changes, complete) => seen.push({ text: changes.map(show).join(', '), complete }));
  return seen;
}

it('reports each message as one batch, and is complete from the first message with a nonzero revision', () => {
  const view = new NetworkView();
  const seen = recorded(view);
  view.begin(true);
  view.apply([told('services', 'a', 1), told('pods', 'p', 2), told('unknown', 'x', 3)], 0n);
  view.apply([told('endpointslices', 'a-1', 4)], 9n);
  view.apply([], 12n);
  expect(seen).toEqual([
    { text: 'services default/a ->1, pods default/p ->2', complete: false },
    { text: 'endpointslices default/a-1 ->4', complete: true },
  ]);
  expect(view.revision).toBe(12n);
});

it('ignores older objects when resuming from a lagging master, but accepts them in a full resync', () => {
  const view = new NetworkView();
  view.begin(true);
  view.apply([told('services', 'a', 5), told('services', 'b', 5)], 5n);
  const seen = recorded(view);
  view.begin(false);
  view.apply([told('services', 'a', 4), told('services', 'b', 6)], 6n);
  view.begin(true);
  view.apply([told('services', 'b', 2)], 3n);
  expect(seen.map(({ text }) => text)).toEqual([
    'services default/a ->5, services default/b ->5',
    'services default/b 5>6',
    'services default/b 6>2, services default/a 5>-',
  ]);
  expect(view.revision).toBe(3n);
});

it('reports an empty cluster as complete', () => {
  const view = new NetworkView();
  const seen = recorded(view);
  view.begin(true);
  view.apply([], 1n);
  expect(seen).toEqual([{ text: '', complete: true }]);
});

it('state() returns the revision and objects', () => {
  const view = new NetworkView();
  view.begin(true);
  view.apply([told('services', 'a', 1)], 7n);
  expect(view.state()).toMatchObject({ revision: '7', objects: { services: [{ metadata: { name: 'a' } }], pods: [] } });
});
