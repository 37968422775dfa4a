import { expect, test } from 'vitest';
import type { TypedObject } from '../api/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { Refusals } from './refusals.ts';

/** Objects `a` to `h`, oldest first. A table's name lists its objects. */
function setUp(isRefused: (names: string) => boolean) {
  const objects: TypedObject[] = [...'abcdefgh'].map((name, at) => ({ metadata: { name, resourceVersion: `${at}` } }));
  const namesOf = (some: readonly TypedObject[]) => some.map(({ metadata }) => metadata?.name).join('');
  const clock = new ManualClock();
  const changes: string[] = [];
  const refusals = new Refusals<TypedObject>({
    check: async ({ name }) => (isRefused(name) ? 'no' : undefined),
    trial: () => ({
      objects: objects.toReversed(),
      tablesOf: (some) => [{ family: 'ip', name: namesOf(some), chains: new Map(), sets: new Map() }],
    }),
    onChange: (changed) => changes.push(namesOf(changed)),
    clock,
    logger: silentLogger,
  });
  const refused = async () => {
    await refusals.searching;
    return namesOf(objects.filter((object) => refusals.reasonOf(object)));
  };
  refusals.search();
  return { refused, clock, changes };
}

test.each<[string, RegExp, string]>([
  ['each object that is refused alone', /[bg]/, 'bg'],
  ['the newer of two that are refused together', /c.*f/, 'f'],
  ['nothing if every table is refused', /^/, ''],
])('the search finds %s', async (_, pattern, expected) => {
  expect(await setUp((names) => pattern.test(names)).refused()).toBe(expected);
});

test('no object is blamed if the kernel starts to refuse everything during the search', async () => {
  let checks = 0;
  expect(await setUp(() => ++checks > 1).refused()).toBe('');
});

test('a refused object is accepted again at the next recheck after the cause is gone', async () => {
  let isBroken = true;
  const { refused, clock, changes } = setUp((names) => isBroken && names.includes('d'));
  expect(await refused()).toBe('d');
  isBroken = false;
  clock.advance(60_000);
  expect([await refused(), changes]).toEqual(['', ['d', 'd']]);
});

test('no object is blamed if its check passes when repeated', async () => {
  let failures = 0;
  expect(await setUp((names) => names !== '' && ++failures <= 4).refused()).toBe('');
});

test.each([1, 2])('a search is retried if nft stops working at check %i', async (first) => {
  let [checks, isBroken] = [0, true];
  const { refused, clock } = setUp((names) => (isBroken && ++checks >= first) || names.includes('d'));
  expect(await refused()).toBe('');
  isBroken = false;
  clock.advance(5_000);
  expect(await refused()).toBe('d');
});
