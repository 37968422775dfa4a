import { expect, test } from 'vitest';
import type { Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { defaultPlugins } from '../plugins/index.ts';
import { toPodInfo } from '../pod-info.ts';
import { asking, TestCluster } from '../testing/test-cluster.ts';
import { Decider } from './decider.ts';
import { explainRefusal } from './diagnosis.ts';
import { Framework } from './framework.ts';
import { Nominations } from './nominations.ts';

function cluster(
  nodes: ConstructorParameters<typeof TestCluster>[0],
  pods: [node: string, spec: Partial<PodSpec>, owner?: string][] = [],
): Cluster {
  const built = new TestCluster(nodes);
  for (const [nodeName, spec, owner] of pods) built.running(nodeName, { ...spec, ...(owner && { owner }) });
  return built.cluster;
}

function pod(spec: Partial<PodSpec>, name = 'new', owner?: string): Pod {
  return {
    metadata: {
      namespace: 'default',
      name,
      labels: { app: 'x' },
      ...(owner && {
        ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: owner, controller: true }],
      }),
    },
    spec: { containers: [{ name: 'c' }], ...spec },
  };
}

const deciderOf = (cluster: Cluster) => new Decider(new Framework(defaultPlugins()), cluster, new Nominations());
function decide(cluster: Cluster, wanted: Pod) {
  const { node, diagnosis } = deciderOf(cluster).decide(toPodInfo(wanted));
  return node ? { nodeName: node.name } : { nodeName: undefined, message: explainRefusal(diagnosis!) };
}

test('resources: rejects a full node and chooses one with free capacity', () => {
  const cache = cluster({ a: {}, b: {} }, [['a', asking('1500m')]]);
  expect(decide(cache, pod(asking('600m')))).toEqual({ nodeName: 'b' });
  expect(decide(cache, pod(asking('2500m', '1Gi')))).toEqual({
    nodeName: undefined,
    message: '0/2 nodes are available: 2 Insufficient cpu.',
  });
});

test('resources: the number of pods is limited', () => {
  const cache = cluster({ a: { allocatable: { pods: '1' } } }, [['a', {}]]);
  expect(decide(cache, pod({}))).toMatchObject({ message: '0/1 nodes are available: 1 Too many pods.' });
});

test("resources: an init container's requests are added to those of the sidecars before it, not to those of the containers", () => {
  const cache = cluster({ a: {} });
  const init = (cpu: string, restartPolicy?: string) => ({
    name: 'i',
    restartPolicy,
    resources: { requests: { cpu } },
  });
  const main = { name: 'c', resources: { requests: { cpu: '1' } } };
  expect(decide(cache, pod({ initContainers: [init('2')], containers: [main] }))).toEqual({ nodeName: 'a' });
  expect(
    decide(cache, pod({ initContainers: [init('1', 'Always'), init('1500m')], containers: [main] })),
  ).toMatchObject({
    nodeName: undefined,
  });
});

test('taints: a tainted node accepts only pods that tolerate the taint', () => {
  const cache = cluster({ a: { taints: [{ key: 'k', value: 'v', effect: 'NoSchedule' }] } });
  expect(decide(cache, pod({}))).toMatchObject({
    message: '0/1 nodes are available: 1 node(s) had untolerated taint(s).',
  });
  expect(decide(cache, pod({ tolerations: [{ key: 'k', operator: 'Exists' }] }))).toEqual({ nodeName: 'a' });
  expect(decide(cache, pod({ tolerations: [{ key: 'k', value: 'v', effect: 'NoExecute' }] }))).toMatchObject({
    nodeName: undefined,
  });
});

test('cordon: an unschedulable node is skipped', () => {
  const cache = cluster({ a: { unschedulable: true }, b: {} }, [['b', asking('1')]]);
  expect(decide(cache, pod({}))).toEqual({ nodeName: 'b' });
});

test('nodeSelector and required affinity must both hold', () => {
  const cache = cluster({ a: { labels: { disk: 'ssd', zone: '1' } }, b: { labels: { disk: 'ssd', zone: '2' } } });
  const affinity = {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: 'zone', operator: 'Gt', values: ['1'] }] }],
      },
    },
  };
  expect(decide(cache, pod({ nodeSelector: { disk: 'ssd' }, affinity }))).toEqual({ nodeName: 'b' });
  expect(decide(cache, pod({ nodeSelector: { disk: 'hdd' }, affinity }))).toMatchObject({
    message: "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector.",
  });
});

test('host ports: a port in use on all addresses rejects the node, unless the protocol differs', () => {
  const port = (hostPort: number, extra = {}): Partial<PodSpec> => ({
    containers: [{ name: 'c', ports: [{ containerPort: 80, hostPort, ...extra }] }],
  });
  const cache = cluster({ a: {} }, [['a', port(8080)]]);
  expect(decide(cache, pod(port(8080)))).toMatchObject({ nodeName: undefined });
  expect(decide(cache, pod(port(8080, { hostIP: '10.0.0.1' })))).toMatchObject({ nodeName: undefined });
  expect(decide(cache, pod(port(8080, { protocol: 'UDP' })))).toEqual({ nodeName: 'a' });
});

test('spreading: a pod goes to the node with fewer pods of its owner, although that node is fuller', () => {
  const cache = cluster({ a: {}, b: {} }, [
    ['a', asking('10m'), 'rs'],
    ['b', asking('200m'), 'other'],
  ]);
  expect(decide(cache, pod(asking('10m'), 'new', 'rs'))).toEqual({ nodeName: 'b' });
});

test('topology spread: a hard constraint keeps a pod pending if the only node with capacity would exceed maxSkew', () => {
  const cache = cluster({ a: { labels: { zone: '1' } }, b: { labels: { zone: '2' }, allocatable: { cpu: '0' } } }, [
    ['a', {}],
  ]);
  const constraint = {
    maxSkew: 1,
    topologyKey: 'zone',
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: { matchLabels: { app: 'x' } },
  };
  expect(decide(cache, pod({ ...asking('1'), topologySpreadConstraints: [constraint] }))).toMatchObject({
    nodeName: undefined,
  });
  expect(decide(cache, pod(asking('1')))).toEqual({ nodeName: 'a' });
});

const term = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'x' } } };
const apart = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
const together = { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };

test('pod anti-affinity: applies in both directions, and keeps a pod pending if no other domain exists', () => {
  const cache = cluster({ a: {}, b: {} }, [['a', { affinity: apart }]]);
  expect(decide(cache, pod({ affinity: apart }))).toEqual({ nodeName: 'b' });
  expect(decide(cache, pod({}))).toEqual({ nodeName: 'b' });
  const full = cluster({ a: {} }, [['a', {}]]);
  expect(decide(full, pod({ affinity: apart }))).toMatchObject({
    message: "0/1 nodes are available: 1 node(s) didn't match pod anti-affinity rules.",
  });
});

test('pod affinity: follows a matching pod, admits the first pod that matches its own term, and ignores other namespaces', () => {
  const cache = cluster({ a: {}, b: {} }, [['b', asking('1500m')]]);
  expect(decide(cache, pod({ affinity: together }))).toEqual({ nodeName: 'b' });
  expect(decide(cluster({ a: {} }), pod({ affinity: together }))).toEqual({ nodeName: 'a' });
  const elsewhere = {
    ...pod({ affinity: together }),
    metadata: { namespace: 'other', name: 'new', labels: { app: 'y' } },
  };
  expect(decide(cache, elsewhere)).toMatchObject({ nodeName: undefined });
});

test('ten identical pods are spread evenly over two identical nodes', () => {
  const cache = cluster({ a: {}, b: {} });
  const decider = deciderOf(cache);
  for (let i = 0; i < 10; i++) {
    const info = toPodInfo(pod({}, `p-${i}`, 'rs'));
    cache.assume(info, decider.decide(info).node!.name);
  }
  expect(cache.nodes.map((node) => node.pods.size)).toEqual([5, 5]);
});

test('reports that no nodes are available in an empty cluster', () => {
  expect(decide(cluster({}), pod({}))).toEqual({ nodeName: undefined, message: 'no nodes available to schedule pods' });
});
