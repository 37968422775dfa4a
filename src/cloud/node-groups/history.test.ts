import { expect, it } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { NodeGroup } from '../provider.ts';
import { GroupHistory } from './history.ts';

const minuteMs = 60_000;
const groupOf = (id: string, size: number, ...machines: string[]): NodeGroup => ({
  ...{ id, minSize: 0, maxSize: 9, size, providerIds: machines, labels: {}, taints: [], allocatable: {} },
});
const nodeOf = (providerID: string): Node => ({ metadata: { name: providerID }, spec: { providerID } });

it('a machine that does not join in time counts as lost, and its group is tried last', () => {
  const history = new GroupHistory();
  const [a, b] = [groupOf('a', 2, 'a1', 'a2'), groupOf('b', 0)];
  const at = (minute: number, nodes: readonly Node[]) => history.observe([a, b], nodes, minute * minuteMs);
  at(0, []);
  expect(at(14, [nodeOf('a1')])).toMatchObject([{ id: 'a', lost: 0 }, { id: 'b' }]);
  expect(history.lostMachines(14 * minuteMs)).toEqual([]);
  expect(at(15, [nodeOf('a1')])).toMatchObject([
    { id: 'b', lost: 0 },
    { id: 'a', lost: 1, problem: '1 of its machines have not joined within 15 minutes' },
  ]);
  expect(history.lostMachines(15 * minuteMs)).toEqual([{ group: 'a', providerId: 'a2' }]);
  // The group backs off for only a minute, but stays last until a machine joins.
  expect(at(17, [nodeOf('a1')])[1]).not.toHaveProperty('problem');
  expect(at(18, [nodeOf('a1'), nodeOf('a2')])).toMatchObject([{ id: 'a', lost: 0 }, { id: 'b' }]);
});

it('machines that the cloud never creates count as lost, each after its own timeout', () => {
  const history = new GroupHistory();
  const lostAt = (minute: number, size: number) =>
    history.observe([groupOf('a', size)], [], minute * minuteMs)[0]!.lost;
  expect([lostAt(0, 1), lostAt(10, 3), lostAt(16, 3), lostAt(25, 3)]).toEqual([0, 0, 1, 3]);
});

it('a group that fails again backs off for longer', () => {
  const history = new GroupHistory();
  const problemAt = (minute: number) => history.observe([groupOf('a', 0)], [], minute * minuteMs)[0]!.problem;
  history.failed('a', 'quota', 0);
  expect([problemAt(0.9), problemAt(1)]).toEqual(['quota', undefined]);
  history.failed('a', 'quota', minuteMs);
  expect([problemAt(2.9), problemAt(3)]).toEqual(['quota', undefined]);
});

it.each([
  ['has not joined', groupOf('a', 1, 'a1')],
  ['was never created', groupOf('a', 1)],
])('a machine that %s counts as one failure, even across several leadership terms', (_, group) => {
  const history = new GroupHistory();
  const at = (minute: number) => history.observe([group], [], minute * minuteMs)[0]!;
  at(0);
  expect(at(15)).toHaveProperty('problem');
  for (const minute of [20, 30, 40]) {
    history.resume(minute * minuteMs);
    at(minute);
    expect(at(minute + 1)).toEqual({ ...group, lost: 1 });
  }
});
