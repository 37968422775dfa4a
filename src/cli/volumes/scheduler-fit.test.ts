import { describe, expect, test } from 'vitest';
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { localDriver, nodeLabel } from '../../backup/volumes/local-volume.ts';
import { type ClusterVolumes, planMoves } from '../../backup/volumes/placement.ts';
import { planRestores } from '../../backup/volumes/restore-plan.ts';
import { claim, node, pod, stored, volume } from '../../backup/volumes/testing/objects.ts';
import { SchedulerFit } from './scheduler-fit.ts';

const hostname = 'kubernetes.io/hostname';
const term = { topologyKey: hostname, labelSelector: { matchLabels: { app: 'pair' } } };
const apart = { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } };
const oneCpu = { containers: [{ name: 'c', resources: { requests: { cpu: '1' } } }] };
const tainted = { taints: [{ key: 'db', effect: 'NoSchedule' }] };

const machine = (name: string, spec: Node['spec'] = {}): Node => ({
  metadata: { name, labels: { [nodeLabel]: name, [hostname]: name } },
  spec,
  status: { ...node(name).status, allocatable: { cpu: '1', memory: '4Gi', pods: '110' } },
});
const user = (name: string, nodeName: string, spec: Partial<PodSpec> = {}): Pod => ({
  metadata: { namespace: 'shop', name, uid: `pod-${name}`, labels: { app: 'pair' } },
  spec: { ...pod(name).spec!, nodeName, ...spec },
});

/** `homes` has the node of each claim, and `free` the free space of nodes. */
function cluster(homes: Record<string, string>, nodes: Node[], pods: Pod[], free: Record<string, string> = {}) {
  const claims = Object.keys(homes).map((name) => claim(name));
  const volumes = Object.entries(homes).map(([name, home]) => volume(name, home));
  const objects: ClusterVolumes = { claims, volumes, nodes, pods };
  const fit = new SchedulerFit(objects, {
    namespaces: [],
    storageClasses: [{ metadata: { name: 'local' }, provisioner: localDriver }],
    drivers: [{ metadata: { name: localDriver }, spec: { storageCapacity: true } }],
    capacities: Object.entries(free).map(([name, capacity]) => ({
      ...{ storageClassName: 'local', capacity },
      nodeTopology: { matchLabels: { [nodeLabel]: name } },
    })),
  });
  return { ...objects, fit };
}

const three = ['n1', 'n2', 'n3'].map((name) => machine(name));
/** n2 has the fewest volumes, but runs the other pod of the pair. */
const homes = { a: 'n1', b: 'n2', x: 'n3', y: 'n3' };
const pair = [user('a', 'n1', apart), user('b', 'n2', apart)];

describe('a move', () => {
  const target = (where: ClusterVolumes, to?: string) => planMoves(where, ['shop/a'], to)[0]!.to;

  test('respects pod anti-affinity', () => {
    expect(target(cluster(homes, three, pair))).toBe('n3');
    expect(() => target(cluster(homes, three, pair), 'n2')).toThrow(
      /shop\/a could not run on node "n2".*anti-affinity/,
    );
    expect(() => target(cluster(homes, three.slice(0, 2), pair))).toThrow('anti-affinity');
  });

  test('respects node selectors, free space, taints and tolerations', () => {
    expect(target(cluster(homes, three, [user('a', 'n1', { nodeSelector: { [hostname]: 'n3' } })]))).toBe('n3');
    expect(target(cluster(homes, three, [], { n2: '900Mi' }))).toBe('n3');
    const nodes = [machine('n1'), machine('n2', tainted), machine('n3')];
    expect(target(cluster(homes, nodes, []))).toBe('n3');
    expect(() => target(cluster(homes, nodes, [user('a', 'n1')]), 'n2')).toThrow('taint');
    const tolerant = user('a', 'n1', { tolerations: [{ key: 'db', operator: 'Exists' }] });
    expect(target(cluster(homes, nodes, [tolerant]))).toBe('n2');
  });

  test('of several claims counts the pods and disk space that earlier claims take on each node', () => {
    const both = { ...homes, b: 'n1' };
    const targets = (where: ClusterVolumes) => planMoves(where, ['shop/a', 'shop/b'], undefined).map(({ to }) => to);
    expect(targets(cluster(both, three, [user('a', 'n1', oneCpu), user('b', 'n1', oneCpu)]))).toEqual(['n2', 'n3']);
    expect(targets(cluster(both, three, [], { n2: '1500Mi' }))).toEqual(['n2', 'n3']);
  });

  test('skips the checks when the target node already has the volume', () => {
    expect(target(cluster(homes, three, [], { n1: '0' }), 'n1')).toBe('n1');
  });
});

describe('a restore of the volumes of the lost node n1', () => {
  const left = three.slice(1);
  const restore = (where: ClusterVolumes, claims: string[], to?: string) => {
    const backups = claims.map((name) => stored(name, 1));
    const { restores, notes, unplaced } = planRestores({ namespace: 'shop', claims, node: to }, backups, where);
    return { nodes: restores.map((one) => one.node), notes: notes.join('\n'), unplaced };
  };

  test('respects pod anti-affinity', () => {
    expect(restore(cluster(homes, left, pair), ['a']).nodes).toEqual(['n3']);
  });

  test('places the volumes on one node if their pods fit there, and otherwise on several', () => {
    const both = { a: 'n1', b: 'n1' };
    expect(restore(cluster(both, left, [user('a', 'n1'), user('b', 'n1')]), ['a', 'b']).nodes).toEqual(['n2', 'n2']);
    const large = [user('a', 'n1', oneCpu), user('b', 'n1', oneCpu)];
    expect(restore(cluster(both, left, large), ['a', 'b']).nodes).toEqual(['n2', 'n3']);
  });

  test('leaves out only the claim whose pod fits nowhere, unless a node is named', () => {
    const where = () => cluster({ ...homes, c: 'n1' }, [machine('n2')], pair);
    expect(restore(where(), ['a', 'c'])).toEqual({
      ...{ nodes: ['n2'], unplaced: ['shop/a'] },
      notes: expect.stringMatching(/shop\/a is left out.*anti-affinity/s),
    });
    expect(restore(where(), ['a'], 'n2')).toMatchObject({ nodes: ['n2'], notes: expect.stringContaining('Warning') });
  });
});
