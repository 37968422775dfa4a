import { describe, expect, it } from 'vitest';
import type { DaemonSet, DaemonSetSpec } from '../../api/generated/types/apps-v1.ts';
import type { Node, NodeSpec, Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { podForNode } from './placement.ts';
import { planDaemonSet } from './plan.ts';

const nowMs = 1_000_000;
const setOf = (spec: Partial<DaemonSetSpec> = {}): DaemonSet => ({
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'ds', namespace: 'default', uid: 'u' },
  spec: {
    selector: { matchLabels: { app: 'ds' } },
    template: { metadata: { labels: { app: 'ds' } }, spec: { containers: [{ name: 'c', image: 'i' }] } },
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } },
    ...spec,
  },
});
const node = (name: string, spec: NodeSpec = {}, labels: Record<string, string> = {}): Node => ({
  metadata: { name, labels },
  spec,
});
const nodes = ['a', 'b', 'c'].map((name) => node(name));
let sequence = 0;
const podOn = (name: string, { hash = 'new', ready = true, phase = 'Running', deleting = false } = {}): Pod => {
  const pod = podForNode(setOf(), name, hash);
  const uid = `p${sequence++}`;
  const metadata = { ...pod.metadata, name: uid, uid, ...(deleting && { deletionTimestamp: timestamp(nowMs) }) };
  const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: timestamp(nowMs) }];
  return { ...pod, metadata, spec: { ...pod.spec!, nodeName: name }, status: { phase, conditions } };
};
const plan = (pods: Pod[], daemonSet = setOf(), on = nodes) =>
  planDaemonSet({ daemonSet, nodes: on, pods, hash: 'new', nowMs });
const where = (pods: readonly Pod[]) => pods.map(({ spec }) => spec?.nodeName);

describe('planDaemonSet', () => {
  it('creates one pod per node, but not while the node has a terminating pod', () => {
    const result = plan([podOn('a'), podOn('b', { deleting: true })]);
    expect(result.create).toEqual(['c']);
    expect(result.delete).toEqual([]);
    expect(result.status).toMatchObject({ desiredNumberScheduled: 3, currentNumberScheduled: 2, numberUnavailable: 1 });
  });

  it('respects selectors and taints: NoSchedule keeps existing pods, NoExecute deletes them', () => {
    const taint = (effect: string) => ({ taints: [{ key: 'k', effect }] });
    const on = [
      node('a', taint('NoSchedule')),
      node('b', taint('NoExecute')),
      node('c', {}, { disk: 'ssd' }),
      node('d'),
    ];
    expect(plan([podOn('a'), podOn('b')], setOf(), on)).toMatchObject({ create: ['c', 'd'] });
    expect(where(plan([podOn('a'), podOn('b')], setOf(), on).delete)).toEqual(['b']);
    const { template } = setOf().spec!;
    const picky = setOf({ template: { ...template, spec: { ...template.spec!, nodeSelector: { disk: 'ssd' } } } });
    expect(plan([], picky, on).create).toEqual(['c']);
  });

  it('creates a pod on an unhealthy or cordoned node', () => {
    const troubles = [
      'not-ready:NoExecute',
      'unreachable:NoExecute',
      'unschedulable:NoSchedule',
      'disk-pressure:NoSchedule',
    ];
    const taints = troubles.map((text) => ({
      key: `node.kubernetes.io/${text.split(':')[0]}`,
      effect: text.split(':')[1]!,
    }));
    expect(plan([], setOf(), [node('a', { taints })]).create).toEqual(['a']);
  });

  it("deletes a failed pod, but only after its node's back-off has passed", () => {
    const pods = [podOn('a', { phase: 'Failed' }), podOn('b'), podOn('c')];
    expect(where(plan(pods).delete)).toEqual(['a']);
    const waiting = planDaemonSet({ daemonSet: setOf(), nodes, pods, hash: 'new', nowMs, retryInMs: () => 500 });
    expect(waiting).toMatchObject({ delete: [], requeueAfterMs: 500 });
  });

  it('updates within maxUnavailable, replacing unavailable pods first, and not at all with OnDelete', () => {
    const old = { hash: 'old' };
    expect(where(plan([podOn('a', old), podOn('b', old), podOn('c')]).delete)).toEqual(['a']);
    expect(plan([podOn('a', old), podOn('b', { deleting: true }), podOn('c')]).delete).toEqual([]);
    expect(where(plan([podOn('a', old), podOn('b', { ...old, ready: false }), podOn('c')]).delete)).toEqual(['b']);
    const rollingUpdate = { maxUnavailable: '60%', maxSurge: 0 };
    const quick = setOf({ updateStrategy: { type: 'RollingUpdate', rollingUpdate } });
    expect(
      where(
        plan(
          ['a', 'b', 'c'].map((name) => podOn(name, old)),
          quick,
        ).delete,
      ),
    ).toEqual(['a', 'b']);
    expect(
      plan([podOn('a', old), podOn('b'), podOn('c')], setOf({ updateStrategy: { type: 'OnDelete' } })).delete,
    ).toEqual([]);
  });

  it('with maxSurge, deletes the old pod when the new one is available', () => {
    const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } };
    const set = setOf({ updateStrategy });
    const old = ['a', 'b', 'c'].map((name) => podOn(name, { hash: 'old' }));
    expect(plan(old, set)).toMatchObject({ create: ['a'], delete: [] });
    expect(plan([...old, podOn('a', { ready: false })], set)).toMatchObject({ create: [], delete: [] });
    expect(plan([...old, podOn('a')], set).delete).toEqual([old[0]]);
  });

  it('counts a pod as available only after minReadySeconds, and requeues for that time', () => {
    const result = plan([podOn('a')], setOf({ minReadySeconds: 10 }), [node('a')]);
    expect(result).toMatchObject({ status: { numberReady: 1, numberUnavailable: 1 }, requeueAfterMs: 10_000 });
  });
});
