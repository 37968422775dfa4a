import { describe, expect, it } from 'vitest';
import { changes } from './changes.ts';
import { type ElementPart, type ElementParts, noParts, withParts } from './element-parts.ts';
import { elementsOf } from './elements.ts';
import type { Table } from './types.ts';

const part = (...keys: string[]): ElementPart => new Map(keys.map((key) => [key, '']));

function table(parts: ElementParts): Table {
  const set = { kind: 'set', type: 'type ipv4_addr', elements: new Map<string, string>(), parts } as const;
  return { family: 'ip', name: 't', chains: new Map(), sets: new Map([['s', set]]) };
}

describe('withParts', () => {
  const many = withParts(
    noParts,
    new Map(Array.from({ length: 1_000 }, (_, i) => [`owner-${i}`, part(`${i}`)] as const)),
  );

  it('returns a set with the elements of every owner', () => {
    const keys = [...elementsOf(table(many).sets.get('s')!)].map(([key]) => Number(key));
    expect(keys.sort((a, b) => a - b)).toEqual(Array.from({ length: 1_000 }, (_, i) => i));
  });

  it('produces a diff with only the changed elements, and does not mutate the previous value', () => {
    const next = withParts(
      many,
      new Map([
        ['owner-1', part('1', 'more')],
        ['owner-2', undefined],
        ['new', part('new')],
      ]),
    );
    expect(changes(table(many), table(next))).toEqual([
      expect.stringMatching(/^delete element ip t s \{ 2 \}$/),
      expect.stringMatching(/^add element ip t s \{ (?:more, new|new, more) \}$/),
    ]);
    expect(changes(table(next), table(many))).toHaveLength(2);
  });

  it('returns the same object if nothing changes', () => {
    expect(withParts(many, new Map([['nobody', undefined]]))).toBe(many);
    expect(withParts(many, new Map())).toBe(many);
  });
});
