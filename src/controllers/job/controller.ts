/**
 * Runs each Job's pods to completion, unless `spec.managedBy` names another controller. Deletes finished Jobs after
 * `ttlSecondsAfterFinished`.
 */
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { readExactly } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, controllerOf, isDeleting } from '../shared/owners.ts';
import { inBursts, restMsFor } from '../workloads/burst.ts';
import { PodControl } from '../workloads/pod-control.ts';
import {
  observeCreation,
  observeExpiry,
  observeForeign,
  observePass,
  observePod,
  observeStatus,
  observeUntracked,
} from './monitor.ts';
import { type JobPlan, planJob } from './plan.ts';
import { isTracked, podFor, trackingFinalizer } from './pods.ts';
import { findCondition, isEnded } from './verdict.ts';

const workers = 32;
const ourName = 'kubernetes.io/job-controller';

export function jobController(context: ControllerContext): Runnable {
  const afterwards = context.clientOf('ttl-after-finished-controller');
  const loop = new ControlLoop<Job>(context, { resource: resources.jobs, kind: 'Job' });
  const isSelected = ({ spec }: Job, { metadata }: Pod) => selects(spec?.selector, metadata?.labels);
  const pods = loop.owns<Pod>(resources.pods, isSelected);
  pods.informer.addIndexer('trackedFor', trackedFor);
  // An orphaned pod that still has the tracking finalizer enqueues the key `NAMESPACE/`, which names no Job and
  // triggers `releaseOwnerless`.
  loop.watches<Pod>(resources.pods, ({ object }) => (controllerOf(object) ? [] : trackedFor(object)));
  // When a Job is deleted or can no longer adopt pods, recheck the orphaned pods in its namespace: they may have kept
  // their finalizer because that Job was about to adopt them.
  loop.watches<Job>(resources.jobs, ({ object, isGone }) =>
    isGone || !adopts(object) ? [`${object.metadata?.namespace}/`] : [],
  );
  void pods.informer.attach({
    add: (pod) => observePod(undefined, pod),
    update: (pod, old) => observePod(old, pod),
    delete: (pod) => observePod(pod, undefined),
  });
  loop.objects.addHandler({ add: (job) => isForeign(job) && observeForeign(job.spec!.managedBy!) });
  const control = new PodControl(pods, loop.recorder);

  const bury = (key: string) => (key.endsWith('/') ? releaseOwnerless(key) : releaseOfGoneJobs(key));
  const abandon = (key: string) => untrack(pods.informer.byIndex('trackedFor', key));
  return loop.runs(workers, reconcile, { bury, abandon, restMs: ({ status }) => restMsFor(status?.active ?? 0) });

  /** Removes the tracking finalizer from pods without an owner, unless a Job is about to adopt them. */
  async function releaseOwnerless(key: string): Promise<void> {
    const left = pods.informer.byIndex('trackedFor', key);
    const jobs = left.length > 0 ? loop.objects.byNamespace(key.slice(0, -1)).filter(adopts) : [];
    await untrack(left.filter((pod) => isDeleting(pod) || !jobs.some((job) => isSelected(job, pod))));
  }

  /**
   * Removes the tracking finalizer from the pods of earlier Jobs with this name, once the API server confirms that
   * their Job is gone.
   */
  async function releaseOfGoneJobs(key: string, present?: Job): Promise<void> {
    const uidOf = (pod: Pod) => controllerOf(pod)!.uid;
    const others = pods.informer.byIndex('trackedFor', key).filter((pod) => uidOf(pod) !== present?.metadata?.uid);
    const [namespace, name = ''] = key.split('/');
    for (const [uid, left] of Map.groupBy(others, uidOf))
      if (!(await readExactly(context.client, resources.jobs, { namespace, name, uid }))) await untrack(left);
  }

  async function reconcile(job: Job) {
    // Run both concurrently, so that a failure to release an earlier Job's pods does not block this Job.
    const [pass, release] = await Promise.allSettled([advance(job), releaseOfGoneJobs(keyOf(job), job)]);
    if (pass.status === 'rejected') throw pass.reason;
    if (release.status === 'rejected') throw release.reason;
    return pass.value;
  }

  async function advance(job: Job) {
    if (isEnded(job)) {
      if (!isForeign(job)) await untrack(pods.of(job).filter(isTracked));
      return expire(job);
    }
    if (isForeign(job)) return undefined;
    const startedMs = performance.now();
    const claimed = claim(job, pods.candidates(job), (pod) => isSelected(job, pod));
    await pods.changeHands(job, claimed);
    // The watch events for adopted pods requeue the Job.
    if (claimed.adopt.length > 0) return undefined;
    const plan = planJob({ job, pods: claimed.owned, nowMs: loop.nowMs });
    try {
      await execute(job, plan);
    } catch (error) {
      observePass(job, plan, 'error', startedMs);
      throw error;
    }
    observePass(job, plan, 'success', startedMs);
    return plan;
  }

  async function execute(job: Job, plan: JobPlan): Promise<void> {
    await loop.writeStatus(job, plan.status);
    observeStatus(job, plan.status);
    for (const [type, reason, message] of plan.events) loop.recorder.record(job, type, reason, message);
    await untrack(plan.untrack, job);
    observeUntracked(job, plan.untrack);
    await Promise.all(plan.track.map((pod) => pods.patch(job, pod, { metadata: { finalizers: [trackingFinalizer] } })));
    await control.delete(job, plan.delete);
    await control
      .create(job, plan.create, (one) => podFor(job, one))
      .catch((error: unknown) => {
        observeCreation(job, plan, 'failed');
        throw error;
      });
    observeCreation(job, plan, 'succeeded');
  }

  async function untrack(some: readonly Pod[], job?: Job): Promise<void> {
    const patch = { metadata: { '$deleteFromPrimitiveList/finalizers': [trackingFinalizer] } };
    await inBursts(some, (pod) => pods.patch(job, pod, patch));
  }

  async function expire(job: Job) {
    const end = findCondition(job, 'Complete') ?? findCondition(job, 'Failed');
    const seconds = job.spec?.ttlSecondsAfterFinished;
    if (seconds === undefined || isDeleting(job)) return undefined;
    const requeueAfterMs = Date.parse(end?.lastTransitionTime ?? '') + seconds * 1000 - loop.nowMs;
    if (requeueAfterMs > 0) return { requeueAfterMs };
    const { namespace, name = '', uid, resourceVersion } = job.metadata!;
    const preconditions = { uid, resourceVersion };
    await gone(
      afterwards.delete(resources.jobs, { namespace, name }, { propagationPolicy: 'Foreground', preconditions }),
    );
    observeExpiry(-requeueAfterMs || 0);
    return undefined;
  }
}

function isForeign({ spec }: Job): boolean {
  return Boolean(spec?.managedBy) && spec?.managedBy !== ourName;
}

function adopts(job: Job): boolean {
  return !isEnded(job) && !isDeleting(job) && !isForeign(job);
}

/**
 * Returns the key of the Job that must still count this pod, or `NAMESPACE/` if the pod has no controller. Returns no
 * key if the pod lacks the tracking finalizer or its controller is not a Job.
 */
function trackedFor(pod: Pod): string[] {
  const owner = controllerOf(pod);
  if (!isTracked(pod) || (owner && (owner.kind !== 'Job' || !owner.apiVersion.startsWith('batch/')))) return [];
  return [`${pod.metadata?.namespace}/${owner?.name ?? ''}`];
}
