import { expect, it } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { Prng } from '../../lib/prng.ts';
import { ContentIndex, maxBlobsPerNode } from './content-index.ts';

const none: ReadonlySet<string> = new Set();
const all = () => true;

function index(...holders: string[]) {
  const content = new ContentIndex(new ManualClock());
  const reporters = new Map(['a', 'b', 'c', 'd', 'e'].map((node) => [node, content.reporter(node)]));
  const tell = (node: string, added: string[], removed: string[] = [], first = false) =>
    reporters.get(node)!.take({ first, added, removed });
  for (const node of reporters.keys()) tell(node, holders.includes(node) ? ['x'] : [], [], true);
  return { content, reporters, tell, find: (node: string, failed = none) => content.find('x', node, failed, all) };
}

it('concurrent receivers form a chain behind the node that has the blob', () => {
  const { find } = index('a');
  expect(['b', 'c', 'd', 'e'].map((node) => find(node))).toEqual(['a', 'b', 'c', 'd']);
});

it('prefers a source that is not yet sending this blob, however busy it is', () => {
  const { find, tell, content } = index('a');
  expect(find('b')).toBe('a');
  tell('b', ['y', 'z']);
  expect([content.find('y', 'd', none, all), content.find('z', 'e', none, all)]).toEqual(['b', 'b']);
  expect(find('c')).toBe('b');
});

it('a receiver whose source failed gets another one, never one of its own downstream nodes', () => {
  const { find, tell } = index('a', 'e');
  expect(find('b')).toBe('a');
  expect(find('c')).toBe('e');
  expect(find('d')).toBe('b');
  expect(find('b', new Set(['a']))).toBe('c');
  expect(find('c', new Set(['e', 'a']))).toBeUndefined();
  tell('d', ['x']);
  expect(find('c', new Set(['e', 'a']))).toBe('d');
});

it('a node that has removed the blob or disconnected is not a source', () => {
  const { find, tell, reporters, content } = index('a', 'b');
  tell('a', [], ['x']);
  expect(content.holders('x')).toEqual(['b']);
  const older = reporters.get('b')!;
  const newer = content.reporter('b');
  newer.take({ first: true, added: ['x'], removed: [] });
  older.end();
  expect(find('c')).toBe('b');
  newer.end();
  expect(find('c')).toBeUndefined();
  expect(content.find('x', 'c', none, () => false)).toBeUndefined();
});

it('rejects a node that reports too many blobs, and drops its entries', () => {
  const { tell, content } = index('a');
  const many = Array.from({ length: maxBlobsPerNode + 1 }, (_, i) => `${i}`);
  expect(() => tell('a', many)).toThrow('more than');
  expect(content.holders('x')).toEqual([]);
});

it('every transfer chain ends at a node with the complete blob, for random operations', () => {
  const nodes = Array.from({ length: 8 }, (_, i) => `n${i}`);
  for (let seed = 1; seed <= 60; seed++) {
    const random = new Prng(seed);
    const content = new ContentIndex(new ManualClock());
    const reporters = nodes.map((node) => content.reporter(node));
    for (const [i, one] of reporters.entries()) one.take({ first: true, added: i < 2 ? ['x'] : [], removed: [] });
    const from = new Map<string, string>();
    for (let step = 0; step < 80; step++) {
      const i = random.integer(0, nodes.length - 1);
      const node = nodes[i]!;
      const action = random.integer(0, 9);
      if (action === 0) reporters[i]!.take({ first: false, added: ['x'], removed: [] });
      else if (action === 1) reporters[i]!.take({ first: false, added: [], removed: ['x'] });
      else if (!content.holders('x').includes(node)) {
        const source = content.find('x', node, new Set(action < 4 ? [random.pick(nodes)] : []), all);
        if (source === undefined) continue;
        from.set(node, source);
        let at = source;
        for (let hops = 0; !content.holders('x').includes(at); hops++) {
          expect(hops, `seed ${seed}`).toBeLessThan(nodes.length);
          at = from.get(at)!;
        }
      }
    }
  }
});
