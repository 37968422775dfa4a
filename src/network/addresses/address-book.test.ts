import { describe, expect, it } from 'vitest';
import { Prng } from '../../lib/prng.ts';
import { AddressBook } from './address-book.ts';
import type { Claim } from './claims.ts';

const address = '192.0.2.1';
const given = (holder: string, revision: number) => new Map([[address, { address, holder, revision }]]);

describe('AddressBook', () => {
  it('holds the addresses that the masters assigned', () => {
    const book = new AddressBook('a');
    expect(book.held()).toEqual([]);
    expect(book.give(given('a', 5))).toEqual(new Map());
    book.heardMaster(5, 0);
    expect(book.held()).toEqual([address]);
  });

  it('releases an address only for a newer claim, and the lower node name wins a tie', () => {
    const book = new AddressBook('b');
    book.give(given('b', 5));
    book.tell([{ address, holder: 'c', revision: 4 }], 0);
    book.tell([{ address, holder: 'c', revision: 5 }], 0);
    expect(book.held()).toEqual([address]);
    book.tell([{ address, holder: 'a', revision: 5 }], 0);
    expect(book.held()).toEqual([]);
    const other = new AddressBook('b');
    other.give(given('b', 5));
    other.tell([{ address, holder: 'c', revision: 6 }], 0);
    expect([other.held(), other.newest(address)?.holder]).toEqual([[], 'c']);
  });

  it('accepts an address only from the masters, and reports its previous holder', () => {
    const book = new AddressBook('a');
    book.give(given('b', 5));
    book.tell([{ address, holder: 'a', revision: 6 }], 0);
    expect(book.held()).toEqual([]);
    expect(book.give(given('a', 6))).toEqual(new Map([[address, 'b']]));
    expect(book.held()).toEqual([address]);
  });

  it("drops a peer's claim once a master's revision covers it, or if no master has confirmed it after 10 s", () => {
    const book = new AddressBook('a');
    book.give(given('a', 5));
    book.tell([{ address, holder: 'b', revision: 9 }], 0);
    book.heardMaster(8, 9_999);
    expect(book.held()).toEqual([]);
    book.heardMaster(9, 9_999);
    expect(book.held()).toEqual([address]);
    book.tell([{ address, holder: 'b', revision: 2 ** 50 }], 20_000);
    expect(book.held()).toEqual([]);
    book.heardMaster(10, 30_000);
    expect(book.held()).toEqual([address]);
  });

  it('does not hold a yielded address until it is reclaimed, and forgets it when the masters reassign it', () => {
    const book = new AddressBook('a');
    book.give(given('a', 5));
    book.yield(address);
    expect([book.held(), book.isOurs(address), book.yielded]).toEqual([[], true, [address]]);
    book.reclaim(address);
    expect(book.held()).toEqual([address]);
    book.yield(address);
    book.give(given('b', 6));
    expect(book.yielded).toEqual([]);
  });

  it.each(Array.from({ length: 200 }, (_, seed) => seed))(
    'at most one of two nodes holds an address after they exchange claims (seed %i)',
    (seed) => {
      const prng = new Prng(seed);
      const below = (count: number) => prng.uint32() % count;
      const names = ['a', 'b', 'c', 'd'];
      const nodes = names.map((name) => ({ name, book: new AddressBook(name), hearsMasters: true, revision: 0 }));
      let truth: Claim = { address, holder: 'a', revision: 1 };
      const hear = (node: (typeof nodes)[number], nowMs: number) => {
        if (node.revision < truth.revision) node.book.give(new Map([[address, truth]]));
        node.revision = truth.revision;
        node.book.heardMaster(truth.revision, nowMs);
      };
      const holders = () => nodes.filter(({ book }) => book.held().length > 0);
      for (const node of nodes) hear(node, 0);
      for (let nowMs = 0; nowMs < 20_000; nowMs += 100) {
        const one = nodes[below(nodes.length)]!;
        const other = nodes[below(nodes.length)]!;
        const step = below(4);
        if (step === 0) one.hearsMasters = !one.hearsMasters;
        // The masters assign the address only to a node that they can reach.
        if (step === 1 && one.hearsMasters)
          truth = { address, holder: one.name, revision: truth.revision + 1 + below(3) };
        for (const node of nodes) if (node.hearsMasters) hear(node, nowMs);
        if (step === 2 && one !== other) {
          const [ours, theirs] = [one.book.newest(address)!, other.book.newest(address)!];
          one.book.tell([theirs], nowMs);
          other.book.tell([ours], nowMs);
          const both = holders().filter((node) => node === one || node === other);
          expect(both.length).toBeLessThan(2);
        }
        // Only a node that has not yet learned of a reassignment may still hold the address.
        for (const { name, book } of holders()) expect(name).toBe(book.newest(address)!.holder);
        for (const { name, hearsMasters } of holders()) if (hearsMasters) expect(name).toBe(truth.holder);
      }
      for (const node of nodes) hear(node, 20_000);
      expect(holders().map(({ name }) => name)).toEqual([truth.holder]);
    },
  );
});
