import { expect, it } from 'vitest';
import type { Node } from '../api/generated/types/core-v1.ts';
import { neighbourOf, Ring, watchedByEach } from './neighbours.ts';

it('each node watches a few others, and is watched by as many', () => {
  const names = Array.from({ length: 50 }, (_, i) => `worker-${i}`);
  const ring = new Ring([...names].reverse());
  for (const name of names) {
    const watched = ring.watched(name);
    expect(new Set(watched).size).toBe(watchedByEach);
    expect(watched).not.toContain(name);
    for (const other of watched) expect(ring.watchersOf(other)).toContain(name);
    expect(ring.watchersOf(name)).toHaveLength(watchedByEach);
  }
  expect(new Ring(names).watched('worker-7')).toEqual(ring.watched('worker-7'));
});

it('in a small cluster each node watches every other node once', () => {
  expect(new Ring(['a']).watched('a')).toEqual([]);
  expect(new Ring(['a', 'b']).watched('a')).toEqual(['b']);
  expect(new Ring(['a', 'b', 'c', 'd']).watched('a').sort()).toEqual(['b', 'c', 'd']);
  expect(new Ring(['a', 'b']).watchersOf('stranger')).toEqual([]);
});

it("a node is probed at its InternalIP and its agent's port", () => {
  const addresses = [
    { type: 'Hostname', address: 'n' },
    { type: 'InternalIP', address: '192.0.2.1' },
  ];
  const node: Node = {
    metadata: { name: 'n' },
    status: { addresses, daemonEndpoints: { kubeletEndpoint: { Port: 10250 } } },
  };
  expect(neighbourOf(node)).toEqual({ name: 'n', host: '192.0.2.1', port: 10250 });
  expect(neighbourOf({ metadata: { name: 'n' }, status: { addresses } })).toBeUndefined();
});
