import { expect, it } from 'vitest';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import { isLittleUsed, nextToLeave, planEmptying } from './emptying.ts';

const nowMs = Date.parse('2026-01-01T00:10:00Z');
const node = (name: string): Node => ({
  metadata: { name, uid: name },
  status: { allocatable: { cpu: '4', memory: '16Gi', pods: '110' } },
});
const pod = (
  nodeName: string,
  name: string,
  { cpu = '1', ...metadata }: Pod['metadata'] & { cpu?: string } = {},
): Pod => ({
  metadata: {
    ...{ namespace: 'default', name, uid: name, labels: { app: 'web' } },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'web', controller: true }],
    ...metadata,
  },
  spec: { nodeName, containers: [{ name: 'c', resources: { requests: { cpu } } }] },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
});
const budget = (name: string, disruptionsAllowed: number): PodDisruptionBudget => ({
  ...{ metadata: { namespace: 'default', name }, spec: { selector: { matchLabels: { app: 'web' } } } },
  status: { disruptionsAllowed, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 },
});

async function planOf(
  nodes: Node[],
  pods: Pod[],
  budgets: PodDisruptionBudget[] = [],
  spare = 9,
  begun: string[] = [],
) {
  const candidates = nodes
    .filter((one) =>
      isLittleUsed(
        one,
        pods.filter(({ spec }) => spec!.nodeName === one.metadata!.name),
      ),
    )
    .map((one) => ({ node: one, group: 'pool', hasBegun: begun.includes(one.metadata!.name!) }));
  const view = { nodes, pods, budgets, namespaces: [], nowMs };
  const { nodes: goes, stays } = await planEmptying(candidates, new Map([['pool', spare]]), view, new Slices());
  return {
    goes: goes.map(({ metadata }) => metadata!.name),
    stays: Object.fromEntries([...stays].map(([{ metadata }, why]) => [metadata!.name, why])),
  };
}

it("drains as many nodes at once as the remaining capacity and the group's minimum size allow", async () => {
  const nodes = ['a', 'b', 'c', 'd'].map(node);
  const pods = nodes.map(({ metadata }, i) => pod(metadata!.name!, `p${i}`));
  const { goes, stays } = await planOf(nodes, pods);
  expect(goes).toHaveLength(3);
  expect(Object.values(stays)).toEqual([expect.stringMatching(/^pod default\/p\d fits on no other node: 0\/4 nodes/)]);
  expect((await planOf(nodes, pods, [], 1)).goes).toHaveLength(1);
});

it.each([
  [
    'a budget that is spent',
    {},
    [budget('strict', 0)],
    'PodDisruptionBudget strict does not allow evicting pod default/p',
  ],
  ['two budgets', {}, [budget('x', 1), budget('y', 1)], 'pod default/p has more than one PodDisruptionBudget'],
  ['no controller', { ownerReferences: [] }, [], 'pod default/p has no controller that would recreate it'],
  [
    'a wish of its own',
    { annotations: { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' } },
    [],
    'pod default/p must not be evicted (cluster-autoscaler.kubernetes.io/safe-to-evict is "false")',
  ],
])('does not drain a node whose pod has %s, and reports the reason', async (_, metadata, budgets, why) => {
  const pods = [pod('a', 'p', metadata), pod('b', 'q', { cpu: '2', labels: {} })];
  expect(await planOf([node('a'), node('b')], pods, budgets)).toEqual({ goes: [], stays: { a: why } });
});

it('continues to drain a node whose own pods used up the disruption budget', async () => {
  const pods = [pod('a', 'p'), pod('b', 'q', { cpu: '2' })];
  expect((await planOf([node('a'), node('b')], pods, [budget('web', 0)], 9, ['a'])).goes).toEqual(['a']);
});

it('evicts as many pods as the budget allows, or one pod per controller at a time without a budget', () => {
  const pods = ['p', 'q', 'r'].map((name) => pod('a', name));
  const leaving = (all: Pod[], budgets: PodDisruptionBudget[]) =>
    nextToLeave([node('a')], all, budgets, nowMs).map(({ metadata }) => metadata!.name);
  expect(leaving(pods, [budget('web', 2)])).toEqual(['p', 'q']);
  expect(leaving(pods, [budget('web', 0)])).toEqual([]);
  expect(leaving(pods, [])).toEqual(['p']);
  const starting = { ...pod('b', 's', { creationTimestamp: '2026-01-01T00:09:00Z' }), status: { phase: 'Pending' } };
  expect(leaving([...pods, starting], [])).toEqual([]);
  expect(leaving([...pods, { ...pod('b', 's'), status: { phase: 'Pending' } }], [])).toEqual(['p']);
});
