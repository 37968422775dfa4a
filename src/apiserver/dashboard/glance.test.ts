import { expect, test, vi } from 'vitest';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { rbacResources } from '../authorization/rbac/policy.ts';
import { admin, createTestApi } from '../testing/test-api.ts';
import { describeNodes, Glances, sumUp } from './glance.ts';

function pod(name: string, phase: string, more: object = {}): Pod {
  const resources = { requests: { cpu: '500m', memory: '1Gi' } };
  return {
    metadata: { name, namespace: 'a' },
    spec: { nodeName: 'n1', containers: [{ name: 'main', resources }] },
    status: { phase, ...more },
  } as Pod;
}

const node = (name: string, status: 'True' | 'Unknown' = 'True') =>
  ({
    metadata: { name },
    status: {
      allocatable: { cpu: '4', memory: '8Gi', pods: '110' },
      conditions: [{ type: 'Ready', status, message: 'it is silent' }],
    },
  }) as Node;

const waiting = { containerStatuses: [{ name: 'main', state: { waiting: { reason: 'CrashLoopBackOff' } } }] };

test("sums each node's requests without terminated pods, and sorts unready nodes first, then the fullest", () => {
  const sums = sumUp([pod('one', 'Running'), pod('two', 'Pending'), pod('over', 'Succeeded')]);
  const used = [{ metadata: { name: 'n2' }, usage: { cpu: '3500000000n', memory: '1024Ki' } }];
  const nodes = describeNodes([node('n1'), node('n2'), node('gone', 'Unknown')], sums, used);
  expect(nodes.map(({ name, problem }) => [name, problem])).toEqual([
    ['gone', 'it is silent'],
    ['n2', ''],
    ['n1', ''],
  ]);
  expect(nodes[1]).toMatchObject({ cpu: { of: 4, requested: 0, used: 3.5 }, memory: { used: 2 ** 20 } });
  expect(nodes[2]).toMatchObject({
    cpu: { of: 4, requested: 1, used: undefined },
    memory: { of: 2 ** 33, requested: 2 ** 31 },
    pods: { of: 110, requested: 2 },
  });
});

test('recomputes the sums when the pod list changes', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const { api, client } = await createTestApi({});
  let pods = [pod('crashing', 'Running', waiting)];
  const glances = new Glances({ api, client, pods: () => pods, usage: async () => [] });
  const unwell = async () => (await glances.read({ user: admin }, '')).pods?.map(({ name }) => name);
  expect(await unwell()).toEqual(['crashing']);
  vi.advanceTimersByTime(60_000);
  expect(await unwell()).toEqual(['crashing']);
  pods = [...pods, pod('another', 'Failed')];
  vi.advanceTimersByTime(60_000);
  expect(await unwell()).toEqual(['crashing', 'another']);
  vi.useRealTimers();
});

test('a user with access to one namespace sees only its pods', async () => {
  const { api, client, clientFor } = await createTestApi({ policy: true });
  const { roles, roleBindings } = rbacResources;
  await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'a' } });
  const metadata = { name: 'eve', namespace: 'a' };
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['list'] }];
  await client.create(roles, { apiVersion, kind: 'Role', metadata, rules } as never);
  await client.create(roleBindings, {
    ...{ apiVersion, kind: 'RoleBinding', metadata },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'eve' },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'eve' }],
  } as never);
  const other = { ...pod('hidden', 'Failed'), metadata: { name: 'hidden', namespace: 'b' } };
  const pods = [pod('crashing', 'Running', waiting), pod('well', 'Running'), other];
  const options = { api, client: clientFor(admin), pods: () => pods, usage: async () => [] };
  const glances = new Glances(options);
  const eve = { user: { name: 'eve', groups: ['system:authenticated'] } };
  expect(await glances.read(eve, '')).toEqual({});
  expect(await glances.read(eve, 'a')).toEqual({
    pods: [{ namespace: 'a', name: 'crashing', text: 'CrashLoopBackOff' }],
  });
  const all = await glances.read({ user: admin }, '');
  expect(all.pods?.map(({ name }) => name)).toEqual(['crashing', 'hidden']);
  expect(all.nodes).toEqual([]);
});
