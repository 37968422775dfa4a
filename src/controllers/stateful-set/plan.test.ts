import { describe, expect, it } from 'vitest';
import type { ControllerRevision, StatefulSet, StatefulSetSpec } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { claimsFor, podFor } from './identity.ts';
import { planStatefulSet, replaceBrokenAnnotation } from './plan.ts';

const nowMs = 1_000_000;
const revision = (name: string): ControllerRevision => ({
  metadata: { name },
  data: { spec: { template: { $patch: 'replace', spec: { containers: [] } } } },
  revision: 1,
});
const [old, current, update] = ['v0', 'v1', 'v2'].map(revision) as [
  ControllerRevision,
  ControllerRevision,
  ControllerRevision,
];
const setOf = (spec: Partial<StatefulSetSpec> = {}, annotations = {}): StatefulSet => ({
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'db', namespace: 'default', uid: 'u', annotations },
  spec: {
    replicas: 3,
    selector: { matchLabels: { app: 'db' } },
    template: { metadata: { labels: { app: 'db' } } },
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
    ...spec,
  },
});
interface Options {
  readonly of?: ControllerRevision;
  readonly ready?: boolean;
  readonly phase?: string;
  readonly deleting?: boolean;
}
const pod = (
  ordinal: number,
  { of = update, ready = true, phase = 'Running', deleting = false }: Options = {},
): Pod => {
  const made = podFor(setOf(), ordinal, of);
  const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: timestamp(0) }];
  const metadata = { ...made.metadata, ...(deleting && { deletionTimestamp: timestamp(nowMs) }) };
  return { ...made, metadata, status: { phase, conditions } };
};
const step = (pods: Pod[], set = setOf()) => {
  const plan = planStatefulSet({ statefulSet: set, pods, current, update, nowMs });
  return [
    ...plan.create.map(({ ordinal, revision: { metadata } }) => `+${ordinal} ${metadata?.name}`),
    ...plan.delete.map(({ metadata }) => `-${metadata?.name?.slice(3)}`),
  ];
};
const parallel = { podManagementPolicy: 'Parallel' };
const rolling = (rollingUpdate: object) => ({ updateStrategy: { type: 'RollingUpdate', rollingUpdate } });

it('claims keep the metadata of their template', () => {
  const kept = { annotations: { a: '1' }, finalizers: ['example.com/backup'] };
  const set = setOf({ volumeClaimTemplates: [{ metadata: { name: 'data', labels: { b: '2' }, ...kept } }] });
  expect(claimsFor(set, 1)).toMatchObject([
    { metadata: { name: 'data-db-1', labels: { b: '2', app: 'db' }, ...kept } },
  ]);
});

describe('planStatefulSet', () => {
  it('creates ordered pods one at a time as each becomes available, and parallel pods at once', () => {
    expect(step([])).toEqual(['+0 v2']);
    expect(step([pod(0, { ready: false })])).toEqual([]);
    expect(step([pod(0)])).toEqual(['+1 v2']);
    expect(step([pod(0, { ready: false })], setOf(parallel))).toEqual(['+1 v2', '+2 v2']);
    expect(step([], setOf({ replicas: 1, ordinals: { start: 7 } }))).toEqual(['+7 v2']);
  });

  it('replaces a pod that has exited, even successfully', () => {
    expect(step([pod(0), pod(1, { phase: 'Succeeded', ready: false }), pod(2)])).toEqual(['-1']);
  });

  it('backs off before replacing a failed pod, unless its template is outdated', () => {
    const failed = pod(1, { phase: 'Failed', ready: false });
    const plan = (pods: Pod[]) =>
      planStatefulSet({ statefulSet: setOf(), pods, current, update, nowMs, retryInMs: () => 4_000 });
    expect(plan([pod(0), failed, pod(2)])).toMatchObject({ create: [], delete: [], requeueAfterMs: 4_000 });
    const outdated = pod(1, { phase: 'Failed', ready: false, of: current });
    expect(plan([pod(0), outdated, pod(2)]).delete).toEqual([outdated]);
  });

  it('scales down from the highest ordinal, and waits while several surplus pods are unhealthy', () => {
    const one = setOf({ replicas: 1 });
    expect(step([pod(0), pod(1), pod(2)], one)).toEqual(['-2']);
    expect(step([pod(0), pod(1), pod(2, { deleting: true })], one)).toEqual([]);
    expect(step([pod(0), pod(1, { ready: false }), pod(2)], one)).toEqual(['-2']);
    expect(step([pod(0), pod(1, { ready: false }), pod(2, { ready: false })], one)).toEqual([]);
    expect(step([pod(0), pod(1), pod(2)], setOf({ replicas: 1, ...parallel }))).toEqual(['-2', '-1']);
  });

  it('updates from the highest ordinal down to the partition, below which new pods get the old template', () => {
    const outdated = [0, 1, 2].map((ordinal) => pod(ordinal, { of: current }));
    expect(step(outdated)).toEqual(['-2']);
    expect(step([...outdated.slice(0, 2), pod(2)])).toEqual(['-1']);
    expect(step([...outdated.slice(0, 2), pod(2, { deleting: true })])).toEqual([]);
    const canary = setOf(rolling({ partition: 2 }));
    expect(step([...outdated.slice(0, 2), pod(2)], canary)).toEqual([]);
    expect(step([outdated[0]!, pod(2)], canary)).toEqual(['+1 v1']);
    expect(step(outdated, setOf({ updateStrategy: { type: 'OnDelete' } }))).toEqual([]);
  });

  it('completes an OnDelete update once every pod is replaced and ready', () => {
    const statefulSet = setOf({ updateStrategy: { type: 'OnDelete' } });
    const statusWith = (last: Pod) =>
      planStatefulSet({ statefulSet, pods: [pod(0), pod(1), last], current, update, nowMs }).status;
    expect(statusWith(pod(2, { of: current })).currentRevision).toBe('v1');
    expect(statusWith(pod(2))).toMatchObject({ currentRevision: 'v2', currentReplicas: 3 });
  });

  it('replaces unavailable outdated pods of a parallel set before available ones', () => {
    const set = setOf({ ...parallel, ...rolling({ maxUnavailable: 2 }) });
    const pods = [0, 1, 2].map((ordinal) => pod(ordinal, { of: current, ready: ordinal === 2 }));
    expect(step(pods, set)).toEqual(['-1', '-0']);
  });

  it('replaces up to maxUnavailable pods at once, and unavailable pods regardless of that limit', () => {
    const outdated = [0, 1, 2].map((ordinal) => pod(ordinal, { of: current }));
    expect(step(outdated, setOf(rolling({ maxUnavailable: 2 })))).toEqual(['-2', '-1']);
    const broken = [...outdated.slice(0, 2), pod(2, { of: current, ready: false })];
    expect(step(broken, setOf({ ...parallel, ...rolling({ maxUnavailable: 1 }) }))).toEqual(['-2']);
  });

  it('waits for a pod that never becomes ready, like Kubernetes, unless replace-broken-pods is set', () => {
    const stuck = [pod(0, { of: current }), pod(1, { of: current }), pod(2, { of: old, ready: false })];
    expect(step(stuck)).toEqual([]);
    expect(step(stuck, setOf({}, { [replaceBrokenAnnotation]: 'true' }))).toEqual(['-2']);
    // An unready pod with the desired template is not replaced.
    const starting = [pod(0, { of: current }), pod(1, { of: current }), pod(2, { ready: false })];
    expect(step(starting, setOf({}, { [replaceBrokenAnnotation]: 'true' }))).toEqual([]);
  });

  it('makes the update revision current once all pods have it', () => {
    const plan = (pods: Pod[]) => planStatefulSet({ statefulSet: setOf(), pods, current, update, nowMs }).status;
    expect(plan([pod(0, { of: current }), pod(1), pod(2)])).toMatchObject({
      currentRevision: 'v1',
      updateRevision: 'v2',
      currentReplicas: 1,
      updatedReplicas: 2,
    });
    expect(plan([pod(0), pod(1), pod(2)])).toMatchObject({ currentRevision: 'v2', currentReplicas: 3 });
  });
});
