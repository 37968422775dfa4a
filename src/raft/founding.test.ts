import { expect, test } from 'vitest';
import { planFounding, type Standing } from './founding.ts';

const peer = (id: number, disk = `d${id}`) => ({ id, name: `m${id}`, address: `m${id}:1`, disk });
const blank = (id: number, disk?: string): [number, Standing] => [id, { type: 'blank', peer: peer(id, disk) }];
const begun = (id: number, ...members: ReturnType<typeof peer>[]): [number, Standing] => [
  id,
  { type: 'begun', members },
];
const silent = (id: number): [number, Standing] => [id, { type: 'silent' }];
const all = [peer(1), peer(2), peer(3)];

test('a single member bootstraps alone', () => {
  expect(planFounding(peer(1), new Map())).toEqual({ type: 'begin', members: [peer(1)] });
});

test('when all members are empty, the lowest ID bootstraps and the others adopt its member list', () => {
  expect(planFounding(peer(1), new Map([blank(2), blank(3)]))).toEqual({ type: 'begin', members: all });
  expect(planFounding(peer(2), new Map([blank(1), blank(3)]))).toEqual({ type: 'wait', silent: [] });
  expect(planFounding(peer(3), new Map([begun(1, ...all), silent(2)]))).toEqual({ type: 'begin', members: all });
});

test('a member waits for unreachable peers, and names them', () => {
  expect(planFounding(peer(1), new Map([blank(2), silent(3)]))).toEqual({ type: 'wait', silent: [3] });
});

test("a member without data counts as lost if a peer belongs to a cluster that does not list the member's disk", () => {
  const older = begun(3, { id: 1, name: 'm1', address: 'm1:1' } as never);
  expect(planFounding(peer(1), new Map([blank(2), older]))).toEqual({ type: 'lost', others: [3] });
  // The member took part in the bootstrap, but with another disk.
  expect(planFounding(peer(2, 'new'), new Map([begun(1, ...all), silent(3)]))).toEqual({ type: 'lost', others: [1] });
});
