import { expect, it } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { podOf } from '../testing/objects.ts';
import { Selections } from './selections.ts';

const pods = [
  podOf({ name: 'a', labels: { app: 'web', tier: 'front' } }),
  podOf({ name: 'b', labels: { app: 'web' } }),
  podOf({ name: 'c', labels: { app: 'db' } }),
  podOf({ name: 'd', labels: { tier: 'back' } }),
];

/** Adds all selectors to one Selections and returns the result for each. */
function select(...selectors: (string | undefined)[]) {
  const selections = new Selections(() => pods);
  const all = selectors.map((selector, index) => ({ namespace: 'ns', name: `h${index}`, selector }));
  for (const one of all) selections.add(one);
  return all.map((one) => selections.of(one));
}
const namesOf = (selection: object) =>
  (selection as { pods: Pod[] }).pods
    .map(({ metadata }) => metadata?.name)
    .sort()
    .join('');

it.each([
  ['app=web', 'ab'],
  ['app in (web, db, web)', 'abc'],
  ['app=web,tier=front', 'a'],
  ['app=web,!tier', 'b'],
  ['tier', 'ad'],
  ['app!=web', 'cd'],
  ['app=none', ''],
])('the selector %s selects the pods "%s"', (selector, names) => {
  expect(select(selector).map(namesOf)).toEqual([names]);
});

it('reports autoscalers that select the same pods, and only those', () => {
  const [web, front, db] = select('app=web', 'tier=front', 'app=db');
  expect([web, front].map((one) => (one as { reason: string }).reason)).toEqual([
    'AmbiguousSelector',
    'AmbiguousSelector',
  ]);
  expect(namesOf(db!)).toBe('c');
});

it('rejects a missing or unparsable selector', () => {
  expect(select('', undefined, 'a=b=c')).toMatchObject([
    { event: 'SelectorRequired', reason: 'InvalidSelector' },
    { event: 'SelectorRequired', reason: 'InvalidSelector' },
    { event: 'InvalidSelector', reason: 'InvalidSelector' },
  ]);
});
