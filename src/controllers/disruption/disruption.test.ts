import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Deployment } from '../../api/generated/types/apps-v1.ts';
import type { Event, Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget, PodDisruptionBudgetSpec } from '../../api/generated/types/policy-v1.ts';
import { resources } from '../../api/types.ts';
import { controllerReference } from '../shared/owners.ts';
import { timestamp } from '../shared/time.ts';
import { type Harness, harness, ManualClock } from '../testing/harness.ts';
import { deploymentOf, podOf, replicaSetOf } from '../testing/objects.ts';
import { disruptionController } from './controller.ts';
import { expectedReplicas, type Scalable } from './expected-replicas.ts';
import { deletionTimeoutMs, planBudget } from './plan.ts';

const budgets = { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets' } as const;
const nowMs = 1_000_000;

function budgetOf(spec: PodDisruptionBudgetSpec, status?: PodDisruptionBudget['status']): PodDisruptionBudget {
  return {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { namespace: 'default', name: 'web', uid: 'uid-budget', generation: 3 },
    spec: { selector: { matchLabels: { app: 'web' } }, ...spec },
    ...(status && { status }),
  };
}

const ready = (name: string) => podOf({ name, node: 'n', readySinceMs: 0 });
const unready = (name: string) => podOf({ name, node: 'n' });

describe('planBudget', () => {
  const three = [ready('a'), ready('b'), unready('c')];
  const cases: [PodDisruptionBudgetSpec, number, { desiredHealthy: number; disruptionsAllowed: number }][] = [
    [{ minAvailable: 1 }, 0, { desiredHealthy: 1, disruptionsAllowed: 1 }],
    [{ minAvailable: 2 }, 0, { desiredHealthy: 2, disruptionsAllowed: 0 }],
    [{ minAvailable: 5 }, 0, { desiredHealthy: 5, disruptionsAllowed: 0 }],
    // Percentages refer to the controllers' desired replicas and are rounded up.
    [{ minAvailable: '50%' }, 3, { desiredHealthy: 2, disruptionsAllowed: 0 }],
    [{ minAvailable: '34%' }, 3, { desiredHealthy: 2, disruptionsAllowed: 0 }],
    [{ minAvailable: '33%' }, 3, { desiredHealthy: 1, disruptionsAllowed: 1 }],
    [{ maxUnavailable: 1 }, 3, { desiredHealthy: 2, disruptionsAllowed: 0 }],
    [{ maxUnavailable: 2 }, 3, { desiredHealthy: 1, disruptionsAllowed: 1 }],
    [{ maxUnavailable: '50%' }, 3, { desiredHealthy: 1, disruptionsAllowed: 1 }],
    [{ maxUnavailable: 10 }, 3, { desiredHealthy: 0, disruptionsAllowed: 2 }],
  ];
  it.each(cases)('computes the status of the budget %j with %i desired replicas', (spec, replicas, expected) => {
    const { status } = planBudget({ budget: budgetOf(spec), pods: three, expected: { replicas }, nowMs });
    expect(status).toMatchObject({ ...expected, currentHealthy: 2, expectedPods: 3, observedGeneration: 3 });
    const [condition] = status.conditions!;
    expect(condition).toMatchObject(
      expected.disruptionsAllowed > 0
        ? { type: 'DisruptionAllowed', status: 'True', reason: 'SufficientPods' }
        : { type: 'DisruptionAllowed', status: 'False', reason: 'InsufficientPods' },
    );
  });

  it('allows no disruptions when there are no pods', () => {
    const view = { budget: budgetOf({ maxUnavailable: 1 }), pods: [], expected: { replicas: 0 }, nowMs };
    expect(planBudget(view).status).toMatchObject({ disruptionsAllowed: 0, expectedPods: 0 });
  });

  it('counts an evicted pod as disrupted for two minutes, or until its deletion begins', () => {
    const since = timestamp(nowMs - 30_000);
    const late = timestamp(nowMs - deletionTimeoutMs);
    const disruptedPods = { a: since, b: late, gone: since, c: since };
    const status = { disruptionsAllowed: 0, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0, disruptedPods };
    const pods = [ready('a'), ready('b'), podOf({ name: 'c', node: 'n', readySinceMs: 0, deleting: true })];
    const budget = budgetOf({ minAvailable: 0 }, status);
    const plan = planBudget({ budget, pods, expected: { replicas: 0 }, nowMs });
    expect(plan.status).toMatchObject({ currentHealthy: 1, disruptedPods: { a: since } });
    expect(Object.keys(plan.status.disruptedPods!)).toEqual(['a']);
    expect(plan).toMatchObject({ notDeleted: ['b'], recheckAfterMs: deletionTimeoutMs - 30_000 });
  });

  it('allows no disruptions while the expected count is unknown, and reports why', () => {
    const pods = [ready('a')];
    const expected = { problem: 'Job "x" has no scale' };
    const { status } = planBudget({ budget: budgetOf({ maxUnavailable: 1 }), pods, expected, nowMs });
    expect(status.disruptionsAllowed).toBe(0);
    expect(status.conditions).toMatchObject([{ status: 'False', reason: 'SyncFailed', message: expected.problem }]);
    // An integer minAvailable does not depend on any controller's scale.
    const number = planBudget({ budget: budgetOf({ minAvailable: 0 }), pods, expected, nowMs });
    expect(number.status.disruptionsAllowed).toBe(1);
  });

  it('keeps the lastTransitionTime of a condition until its status changes', () => {
    const view = { pods: [ready('a')], expected: { replicas: 1 } };
    const first = planBudget({ ...view, budget: budgetOf({ minAvailable: 0 }), nowMs: 0 }).status;
    const again = planBudget({ ...view, budget: budgetOf({ minAvailable: 0 }, first), nowMs }).status;
    expect(again).toEqual(first);
    const changed = planBudget({ ...view, budget: budgetOf({ minAvailable: 1 }, first), nowMs }).status;
    expect(changed.conditions).toMatchObject([{ status: 'False', lastTransitionTime: timestamp(nowMs) }]);
  });
});

describe('expectedReplicas', () => {
  const deployment: Deployment = {
    ...deploymentOf('web', 4),
    metadata: { ...deploymentOf('web', 4).metadata, uid: 'uid-web' },
  };
  const owned = (name: string, replicas: number) => {
    const set = replicaSetOf(name, replicas);
    set.metadata!.ownerReferences = [controllerReference(deployment, 'apps/v1', 'Deployment')];
    return set;
  };
  const sets = [owned('old', 1), owned('new', 3), replicaSetOf('alone', 7)];
  const scalable: Scalable = {
    replicaSets: (key) => sets.find(({ metadata }) => `default/${metadata?.name}` === key),
    deployments: (key) => (key === 'default/web' ? deployment : undefined),
    statefulSets: () => undefined,
    replicationControllers: () => undefined,
  };

  it("uses the Deployment's replicas, else the ReplicaSet's, and ignores pods without a controller", () => {
    const pods = [podOf({ owner: sets[0]! }), podOf({ owner: sets[1]! }), podOf({ owner: sets[1]! }), podOf()];
    expect(expectedReplicas(pods, scalable)).toEqual({ replicas: 4 });
    expect(expectedReplicas([...pods, podOf({ owner: sets[2]! })], scalable)).toEqual({ replicas: 11 });
    const leaving = podOf({ owner: replicaSetOf('gone', 2), deleting: true });
    expect(expectedReplicas([leaving], scalable)).toEqual({ replicas: 0 });
  });

  it("reports the name of a pod's controller that has no scale subresource", () => {
    const pod = podOf({ name: 'p' });
    pod.metadata!.ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name: 'x', uid: 'u', controller: true }];
    const { problem } = expectedReplicas([pod], scalable) as { problem: string };
    expect(problem).toBe('Job "x", the controller of pod "p", has no scale subresource');
  });
});

describe('disruptionController', () => {
  let h: Harness;
  const clock = new ManualClock();
  beforeEach(() => {
    h = harness(clock);
    void disruptionController(h.context).run();
  });
  afterEach(() => h.stop());
  const budget = () => h.client.find<PodDisruptionBudget>(budgets, { namespace: 'default', name: 'web' });

  it('counts the replicas of a controller that is not cached yet, and so allows no extra eviction', async () => {
    const [known, late] = [replicaSetOf('known', 2), replicaSetOf('late', 2)];
    h.client.seed(resources.replicaSets, known);
    await h.client.idle();
    h.client.holdWatches(resources.replicaSets);
    h.client.seed(resources.replicaSets, late);
    for (const owner of [known, known, late, late]) h.client.seed(resources.pods, podOf({ owner, readySinceMs: 0 }));
    await h.client.create(budgets, budgetOf({ maxUnavailable: 1 }));
    await h.client.idle(60);
    expect(budget()?.status).toMatchObject({ expectedPods: 4, disruptionsAllowed: 1 });
  });

  it('allows no eviction while it selects running pods of a deleted controller', async () => {
    const [live, deleted] = [replicaSetOf('live', 2), replicaSetOf('deleted', 1)];
    h.client.seed(resources.replicaSets, live);
    for (const owner of [live, live]) h.client.seed(resources.pods, podOf({ owner, readySinceMs: 0 }));
    h.client.seed(resources.pods, podOf({ name: 'garbage', owner: deleted, readySinceMs: 0 }));
    await h.client.create(budgets, budgetOf({ maxUnavailable: 1 }));
    await h.client.idle(60);
    expect(budget()?.status).toMatchObject({ disruptionsAllowed: 0, conditions: [{ reason: 'SyncFailed' }] });
    h.client.remove(resources.pods, { namespace: 'default', name: 'garbage' });
    await h.client.idle();
    clock.advance(1_000);
    await h.client.until(() => budget()?.status?.disruptionsAllowed === 1);
  });

  it.each([
    ['no selector', undefined, 0],
    ['an empty selector', {}, 2],
    ['a selector for a missing label', { matchExpressions: [{ key: 'app', operator: 'DoesNotExist' }] }, 1],
  ])('counts the pods, with or without labels, that a budget with %s selects', async (_, selector, currentHealthy) => {
    for (const labels of [{}, { app: 'web' }]) h.client.seed(resources.pods, podOf({ labels, readySinceMs: 0 }));
    await h.client.idle();
    h.client.seed(budgets, { ...budgetOf({}), spec: { minAvailable: 1, selector } });
    await h.client.until(() => budget()?.status?.conditions !== undefined);
    expect(budget()?.status).toMatchObject({ currentHealthy, expectedPods: currentHealthy });
  });

  it('keeps the conditions of other controllers', async () => {
    const foreign = { type: 'Audited', status: 'True', reason: 'Done', message: '', lastTransitionTime: timestamp(0) };
    h.client.seed(budgets, { ...budgetOf({ minAvailable: 1 }), status: { conditions: [foreign] } });
    await h.client.until(() => budget()?.status?.currentHealthy !== undefined);
    expect(budget()?.status?.conditions).toMatchObject([foreign, { type: 'DisruptionAllowed' }]);
  });

  it('does not overwrite an eviction that is recorded while it computes the status', async () => {
    for (const name of ['a', 'b']) h.client.seed(resources.pods, ready(name));
    const disruptedPods = { a: timestamp(clock.nowMs()) };
    h.client.intercept = ({ subresource }) => {
      if (subresource !== 'status') return;
      h.client.intercept = undefined;
      h.client.change<PodDisruptionBudget>(budgets, { namespace: 'default', name: 'web' }, (changed) => {
        changed.status = { ...changed.status!, disruptedPods };
      });
    };
    await h.client.create(budgets, budgetOf({ minAvailable: 1 }));
    await h.client.until(() => budget()?.status?.conditions !== undefined);
    expect(budget()?.status).toMatchObject({ disruptedPods, currentHealthy: 1, disruptionsAllowed: 0 });
  });

  it('withdraws a DisruptionTarget condition after two minutes if the pod is still active, unless the kubelet set it', async () => {
    const mark = (pod: Pod, reason: string) => {
      const condition = { type: 'DisruptionTarget', status: 'True', reason };
      const conditions = [{ ...condition, lastTransitionTime: timestamp(clock.nowMs()) }];
      h.client.seed(resources.pods, { ...pod, status: { ...pod.status, conditions } });
    };
    mark(ready('stale'), 'DeletionByTaintManager');
    mark(ready('stopping'), 'TerminationByKubelet');
    mark(podOf({ name: 'deleted', node: 'n', deleting: true }), 'EvictionByEvictionAPI');
    mark(podOf({ name: 'failed', node: 'n', phase: 'Failed' }), 'DeletionByPodGC');
    const statesAfter = async (ms: number) => {
      clock.advance(ms);
      await h.client.idle();
      return h.client.all<Pod>(resources.pods).map(({ status }) => status?.conditions?.[0]?.status);
    };
    expect(await statesAfter(100_000)).toEqual(['True', 'True', 'True', 'True']);
    expect(await statesAfter(21_000)).toEqual(['False', 'True', 'True', 'True']);
  });

  it('tracks pods and budgets, and warns when an evicted pod is not deleted', async () => {
    await h.client.create(budgets, budgetOf({ minAvailable: 1 }));
    await h.client.until(() => budget()?.status?.observedGeneration !== undefined);
    expect(budget()?.status).toMatchObject({ disruptionsAllowed: 0, currentHealthy: 0 });
    for (const pod of [ready('a'), ready('b')]) h.client.seed(resources.pods, pod);
    await h.client.until(() => budget()?.status?.disruptionsAllowed === 1);
    const disruptedPods = { a: timestamp(clock.nowMs()) };
    await h.client.patch<PodDisruptionBudget>(
      budgets,
      { namespace: 'default', name: 'web' },
      'merge',
      { status: { disruptedPods, disruptionsAllowed: 0 } },
      'status',
    );
    await h.client.until(() => budget()?.status?.currentHealthy === 1);
    clock.advance(deletionTimeoutMs + 1_000);
    await h.client.until(() => budget()?.status?.disruptionsAllowed === 1);
    expect(h.client.all<Event>(resources.events)).toContainEqual(
      expect.objectContaining({ reason: 'NotDeleted', involvedObject: expect.objectContaining({ name: 'a' }) }),
    );
    await h.client.delete(resources.pods, { namespace: 'default', name: 'b' }, { gracePeriodSeconds: 0 });
    await h.client.until(
      () => h.client.all<Pod>(resources.pods).length === 1 && budget()?.status?.currentHealthy === 1,
    );
    expect(budget()?.status).toMatchObject({ disruptionsAllowed: 0, expectedPods: 1 });
  });
});
