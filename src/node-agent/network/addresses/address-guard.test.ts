import { expect, it } from 'vitest';
import { ManualClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { AddressBook } from '../../../network/addresses/address-book.ts';
import type { Claim } from '../../../network/addresses/claims.ts';
import { NetworkView } from '../../../network/view.ts';
import { AddressGuard } from './address-guard.ts';

const address = '192.0.2.1';
const foreign = { address, mac: '02:00:00:00:00:ff' };

/**
 * Starts node `a`, to which the masters assigned the address at revision 5. `answers` holds each other node's claim;
 * undefined means that the node is unreachable.
 */
function start(answers: Record<string, Claim | undefined>) {
  const clock = new ManualClock();
  const view = new NetworkView();
  const nodes = ['a', ...Object.keys(answers)].map((name) => ({
    resource: 'nodes',
    key: name,
    object: {
      metadata: { name, resourceVersion: '1' },
      status: { addresses: [{ type: 'InternalIP', address: name }], daemonEndpoints: { kubeletEndpoint: { Port: 1 } } },
    },
  }));
  view.apply(nodes, 1n);
  const book = new AddressBook('a');
  const said: string[] = [];
  let isMasterThere = false;
  const guard: AddressGuard = new AddressGuard({
    ...{ nodeName: 'a', book, view, clock, logger: silentLogger, random: () => 0 },
    ask: async ({ name }, [claim]) => {
      said.push(`tell ${name} ${claim?.holder} ${claim?.revision}`);
      const known = answers[name];
      return known && [known];
    },
    voice: {
      announce: (addresses) => {
        for (const one of addresses) said.push(`announce ${one}`);
        return [];
      },
      probe: () => undefined,
    },
    askMasters: () => {
      if (isMasterThere) guard.heardMaster(5);
    },
    onChange: () => said.push(`hold ${book.held().join() || 'nothing'}`),
    onEvent: (_, reason) => said.push(reason),
  });
  book.give(new Map([[address, { address, holder: 'a', revision: 5 }]]));
  return {
    ...{ guard, book, said, answers },
    reachMaster() {
      isMasterThere = true;
    },
    async pass(ms: number) {
      for (let passed = 0; passed < ms; passed += 10) {
        clock.advance(10);
        for (let turn = 0; turn < 20; turn++) await Promise.resolve();
      }
    },
  };
}

it('releases the address at once when another node knows a newer assignment', async () => {
  const { guard, book, said, pass } = start({ b: { address, holder: 'b', revision: 6 } });
  guard.heard(foreign);
  await pass(100);
  expect(book.held()).toEqual([]);
  expect(said).toEqual(['tell b a 5', 'hold nothing']);
});

it('keeps its address against a host outside the cluster, records an event, and defends the address only once in 10 s', async () => {
  const { guard, book, said, pass } = start({ b: { address, holder: 'a', revision: 5 } });
  for (let i = 0; i < 100; i++) {
    guard.heard(foreign);
    await pass(100);
  }
  expect(book.held()).toEqual([address]);
  expect(said.filter((line) => !line.startsWith('tell'))).toEqual([`announce ${address}`, 'AddressInUse']);
});

it('releases a disputed address while isolated, and reclaims it when another node confirms the assignment', async () => {
  const { guard, book, said, answers, pass } = start({ b: undefined });
  guard.heard(foreign);
  await pass(600);
  expect([book.held(), said.at(-1)]).toEqual([[], 'hold nothing']);
  for (let i = 0; i < 10; i++) {
    guard.heard(foreign);
    await pass(500);
  }
  expect(book.held()).toEqual([]);
  answers.b = { address, holder: 'a', revision: 5 };
  await pass(1_500);
  expect(book.held()).toEqual([address]);
});

it('reclaims a released address when no other host uses it any more', async () => {
  const { guard, book, pass } = start({ b: undefined });
  guard.heard(foreign);
  await pass(600);
  expect(book.held()).toEqual([]);
  await pass(5_000);
  expect(book.held()).toEqual([address]);
});

it('keeps a disputed address if a master responds, or if there is no other node', async () => {
  const withMaster = start({ b: undefined });
  withMaster.reachMaster();
  const alone = start({});
  for (const { guard, book, pass } of [withMaster, alone]) {
    guard.heard(foreign);
    await pass(1_000);
    expect(book.held()).toEqual([address]);
  }
});

it('notifies the previous holder until it responds, and announces the address meanwhile', async () => {
  const { guard, said, answers, pass } = start({ b: undefined });
  guard.took(new Map([[address, 'b']]));
  await pass(700);
  expect(said).toEqual([0, 1, 2].flatMap(() => ['tell b a 5', `announce ${address}`]));
  await pass(60_000);
  said.length = 0;
  await pass(3_000);
  expect(said.filter((line) => line.startsWith('tell'))).toHaveLength(1);
  answers.b = { address, holder: 'a', revision: 5 };
  await pass(3_400);
  said.length = 0;
  await pass(2_000);
  expect(said).toEqual([]);
});

it('responds with its newest claim, and releases the address for a newer claim', () => {
  const { guard, book } = start({ b: undefined });
  expect(guard.answer([{ address, holder: 'b', revision: 4 }])).toEqual([{ address, holder: 'a', revision: 5 }]);
  expect(guard.answer([{ address, holder: 'b', revision: 6 }])).toEqual([{ address, holder: 'b', revision: 6 }]);
  expect(book.held()).toEqual([]);
});
