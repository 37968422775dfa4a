/** Maintains the numbered pods of each StatefulSet, whose names, host names and volumes outlive any single pod. */

import { isDeepStrictEqual } from 'node:util';
import type { StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { confirm } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, controllerOf, isDeleting } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';
import { inBursts, restMsFor } from '../workloads/burst.ts';
import { FailureBackoff } from '../workloads/failure-backoff.ts';
import { PodControl } from '../workloads/pod-control.ts';
import { RevisionHistory } from '../workloads/revision-history.ts';
import { type ClaimPlan, planClaims, releasedClaims } from './claims.ts';
import { claimsFor, mayClaim, ordinalOf, podFor, podNameLabel, revisionOf } from './identity.ts';
import { tellStatefulSets } from './monitor.ts';
import { isInRange, planStatefulSet } from './plan.ts';

const workers = 16;
const failureBaseMs = 1_000;
const failureMaxMs = 5 * 60_000;

export function statefulSetController(context: ControllerContext): Runnable {
  const { client } = context;
  const loop = new ControlLoop<StatefulSet>(context, { resource: resources.statefulSets, kind: 'StatefulSet' });
  const isMember = (set: StatefulSet, pod: Pod) =>
    selects(set.spec?.selector, pod.metadata?.labels) && ordinalOf(set, pod) !== undefined;
  const pods = loop.owns<Pod>(resources.pods, isMember);
  const claims = loop.watches<PersistentVolumeClaim>(
    resources.persistentVolumeClaims,
    // Requeue when a claim is deleted or its owners change. A reconcile that saw a stale claim may have left an owner
    // reference that would get the claim garbage-collected.
    ({ object: { metadata }, old, isGone }) =>
      isGone || (old && !isDeepStrictEqual(old.metadata?.ownerReferences, metadata?.ownerReferences))
        ? loop.objects.byNamespace(metadata!.namespace!).filter((set) => mayClaim(set, metadata!.name!))
        : [],
  );
  claims.addIndexer('controllerUid', (one) => [controllerOf(one)?.uid ?? []].flat());
  const control = new PodControl(pods, loop.recorder);
  const history = new RevisionHistory(loop);
  const failures = new FailureBackoff(failureBaseMs, failureMaxMs);
  tellStatefulSets(() => loop.objects.list(), context.signal);

  return loop.runs(workers, reconcile, { restMs: ({ status }) => restMsFor(status?.replicas ?? 0) });

  async function reconcile(set: StatefulSet) {
    if (isDeleting(set)) return undefined;
    const revisions = await history.settle(set);
    if (!revisions) return undefined;
    const claimed = claim(set, pods.candidates(set), (pod) => isMember(set, pod));
    await pods.changeHands(set, claimed);
    const own = [...claimed.owned, ...claimed.adopt];
    const update = revisions.present;
    const current = revisions.all.find(({ metadata }) => metadata?.name === set.status?.currentRevision) ?? update;
    const { nowMs } = loop;
    const failureKey = ({ metadata }: Pod) => `${set.metadata?.uid} ${metadata?.name}`;
    const retryInMs = (pod: Pod) => failures.remainingMs(failureKey(pod), nowMs);
    const plan = planStatefulSet({ statefulSet: set, pods: own, current, update, nowMs, retryInMs });
    for (const pod of plan.delete.filter(isFinished)) failures.failed(failureKey(pod), nowMs);

    const podAt = new Map(own.map((pod) => [ordinalOf(set, pod)!, pod]));
    const newPod = ({ ordinal, revision }: (typeof plan.create)[number]) => podFor(set, ordinal, revision);
    // Limit the pods to what may be created now, so that no claims are created for the rest. Keep at least one, so that
    // its rejection is reported.
    const wanted = plan.create.slice(0, plan.create[0] ? Math.max(1, control.room(set, newPod(plan.create[0]))) : 0);
    const ordinals = [...podAt.keys(), ...wanted.map(({ ordinal }) => ordinal)];
    const needed = new Map(ordinals.map((ordinal) => [ordinal, claimsOf(set, ordinal, podAt.get(ordinal))]));
    await loop.writeStatus(set, plan.status);
    // A claim whose only owner is a pod that is already gone would be deleted at once, so confirm each pod that is to
    // own a claim. If one is gone, stop: the watch event for its deletion requeues the StatefulSet.
    if (!(await allExist(own.filter((pod) => ownsPlannedClaim(pod, needed.get(ordinalOf(set, pod)!)!)))))
      return undefined;
    // Confirm the StatefulSet with the API server before risking its claims. If the cached one is stale, stop: the
    // watch event for the newer version requeues it.
    if (endangersClaims(set, plan.delete, [...needed.values()]) && !(await isCurrent(set))) return undefined;
    await inBursts([...needed.values()], (one) => settleClaims(set, one));
    await inBursts(releasedWithoutPod(set, ordinals), (one) =>
      gone(client.update(resources.persistentVolumeClaims, one)).then(() => undefined),
    );
    await inBursts(own, keepName);
    await control.delete(set, plan.delete);
    const create = wanted.filter(({ ordinal }) => !needed.get(ordinal)!.isStale);
    await control.create(set, create, newPod);
    const live = new Set([current.metadata?.name, update.metadata?.name, ...own.map(revisionOf)]);
    await history.trim(set, revisions, ({ metadata }) => live.has(metadata?.name));
    return plan;
  }

  function isCurrent(set: StatefulSet): Promise<boolean> {
    const isSame = (present: StatefulSet) =>
      !isDeleting(present) && present.metadata?.generation === set.metadata?.generation;
    return confirm(client, resources.statefulSets, set, isSame);
  }

  async function allExist(cached: readonly Pod[]): Promise<boolean> {
    let isAnyGone = false;
    await inBursts(cached, async (pod) => {
      if (!(await confirm(client, resources.pods, pod, () => true))) isAnyGone = true;
    });
    return !isAnyGone;
  }

  function releasedWithoutPod(set: StatefulSet, ordinals: readonly number[]): PersistentVolumeClaim[] {
    const released = releasedClaims(set, claims.byIndex('controllerUid', set.metadata!.uid!));
    if (released.length === 0) return released;
    const settled = new Set(
      ordinals.flatMap((ordinal) => claimsFor(set, ordinal)).map(({ metadata }) => metadata?.name),
    );
    return released.filter(({ metadata }) => !settled.has(metadata?.name));
  }

  function claimsOf(set: StatefulSet, ordinal: number, pod: Pod | undefined): ClaimPlan {
    const find = (name: string) => claims.get(`${set.metadata?.namespace}/${name}`);
    return planClaims(set, ordinal, pod, !isInRange(set, ordinal), find);
  }

  async function settleClaims(set: StatefulSet, { create, update }: ClaimPlan): Promise<void> {
    await Promise.all([
      ...create.map((one) => createClaim(set, one)),
      ...update.map((one) => gone(client.update(resources.persistentVolumeClaims, one))),
    ]);
  }

  async function createClaim(set: StatefulSet, wanted: PersistentVolumeClaim): Promise<void> {
    try {
      await client.create(resources.persistentVolumeClaims, wanted);
      loop.recorder.record(set, 'Normal', 'SuccessfulCreate', `Created claim: ${wanted.metadata?.name}`);
    } catch (error) {
      // Ignore a claim that already exists but is not cached yet, such as one created by an earlier reconcile.
      if (isReason(error, 'AlreadyExists')) return;
      const message = `Error creating claim ${wanted.metadata?.name}: ${String((error as Error).message)}`;
      loop.recorder.record(set, 'Warning', 'FailedCreate', message);
      throw error;
    }
  }

  /** Restores the pod-name label, which per-pod Services select on. */
  async function keepName({ metadata }: Pod): Promise<void> {
    const { namespace, name = '', labels } = metadata!;
    if (labels?.[podNameLabel] === name) return;
    const patch = { metadata: { labels: { [podNameLabel]: name } } };
    await gone(client.patch(resources.pods, { namespace, name }, 'merge', patch));
  }
}

/** Whether the plan writes a claim that has the pod as an owner. */
function ownsPlannedClaim(pod: Pod, { create, update }: ClaimPlan): boolean {
  return [...create, ...update].some(({ metadata }) =>
    metadata?.ownerReferences?.some(({ uid }) => uid === pod.metadata?.uid),
  );
}

/**
 * Whether this reconcile endangers existing claims: it updates a claim that then has an owner, or deletes a scaled-down
 * pod under `whenScaled: Delete`.
 */
function endangersClaims(set: StatefulSet, deleted: readonly Pod[], plans: readonly ClaimPlan[]): boolean {
  if (plans.some(({ update }) => update.some(({ metadata }) => metadata?.ownerReferences?.length))) return true;
  const { whenScaled } = set.spec?.persistentVolumeClaimRetentionPolicy ?? {};
  return whenScaled === 'Delete' && deleted.some((pod) => !isInRange(set, ordinalOf(set, pod)!));
}
