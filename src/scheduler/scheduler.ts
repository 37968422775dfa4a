/**
 * The leader's scheduler. The core decides one pod at a time from the cached cluster state. Decided pods are usually
 * bound in batches, while the next ones are decided.
 */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { type GroupVersionResource, resources } from '../api/types.ts';
import { type LoopGuard, schedulerLoop } from '../client/object-guard.ts';
import type { LeaderContext } from '../client/types.ts';
import { Throttle } from '../lib/async/throttle.ts';
import { backlogsDone, Slices } from '../lib/async/time-slices.ts';
import { systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { Binder } from './binder.ts';
import { type Attempt, isQuestion, type Outcome, type SchedulingCore, type Unplaced } from './core.ts';
import { Consultations } from './extenders/consultations.ts';
import type { Placement } from './framework/plugin.ts';
import { HeldReports } from './held-reports.ts';
import { KnownCluster, type KnownClusterOptions } from './known-cluster.ts';
import { podKey } from './pod-info.ts';
import { Reports } from './reports.ts';
import type { PodInfo } from './types.ts';

export { schedulerName } from './pod-shape.ts';

/** The longest wait for background work while a batch of bindings is gathered, or while victims are being deleted. */
const gatherMs = 250;
/**
 * A busy master starts at most one gathered batch of bindings in this interval, so that pods that arrive one by one
 * also share Raft rounds.
 */
const busyPaceMs = 100;
/**
 * For this long after a takeover, bindings do not wait for a larger batch, because the pods have already waited for a
 * leader.
 */
const hurryMs = 1_000;

/** A pod that waits this long for volumes or devices gets a nominated node, for autoscalers and the next leader. */
const nominateAfterMs = 1_000;

/**
 * Victim deletions are batched like bindings, but start as soon as this many are queued, because pods wait for them.
 */
const victimsAtOnce = 100;

const written = [
  resources.pods,
  resources.persistentVolumes,
  resources.persistentVolumeClaims,
  resources.resourceClaims,
];

/**
 * Whether the scheduler both caches and writes this resource. A new leader must see all of its predecessor's writes to
 * these.
 */
export function isWrittenByScheduler({ group, resource }: GroupVersionResource): boolean {
  return written.some((one) => one.group === group && one.resource === resource);
}

export interface SchedulerOptions extends KnownClusterOptions {
  /** The cache that the same informers filled before this replica led. If absent, a new one is started. */
  readonly known?: KnownCluster | undefined;
}

/** Runs until the context's signal aborts. */
export async function startScheduler(context: LeaderContext, options: SchedulerOptions, logger: Logger): Promise<void> {
  // Refresh the informers, because the previous leader may have bound pods that they have not seen yet.
  if (options.known) options.informers.refresh(isWrittenByScheduler);
  const scheduler = new Scheduler(context, options, logger);
  await scheduler.run();
}

const takesTime = ({ metadata, spec }: Pod) =>
  spec?.terminationGracePeriodSeconds !== 0 || (metadata?.finalizers?.length ?? 0) > 0;

interface Preemption {
  readonly victim: Pod;
  readonly preemptor: Pod;
  readonly nodeName: string;
}

class Scheduler {
  readonly #context: LeaderContext;
  readonly #logger: Logger;
  readonly #known: KnownCluster;
  readonly #core: SchedulingCore;
  readonly #consultations: Consultations;
  readonly #guard: LoopGuard;
  readonly #binder: Binder;
  readonly #reports: Reports;
  readonly #held: HeldReports;
  /** The victims that are chosen but whose deletion has not been requested. */
  readonly #victims: Preemption[] = [];
  /** The number of victim deletions in flight. */
  #preempting = 0;
  #wake: (() => void) | undefined;
  #isGathering = false;
  readonly #hurriesUntilMs: number;
  readonly #pace: Throttle;

  constructor(context: LeaderContext, options: SchedulerOptions, logger: Logger) {
    this.#context = context;
    this.#logger = logger;
    this.#hurriesUntilMs = options.known ? performance.now() + hurryMs : 0;
    this.#known = options.known ?? new KnownCluster(options);
    const { core, extenders, pods, nodes } = this.#known;
    this.#core = core;
    this.#guard = options.informers.guardFor(schedulerLoop, resources.pods, (key) => {
      const pod = core.waitingPod(key);
      if (pod?.gates.length === 0) core.queue.add(pod);
    });
    this.#pace = new Throttle(options.clock ?? systemClock, busyPaceMs);
    this.#reports = new Reports(context, options.clock ?? systemClock, logger);
    this.#held = new HeldReports(
      options.clock ?? systemClock,
      () => core.queue.size.active > 0 || this.#binder.isAtWork || this.#victims.length + this.#preempting > 0,
    );
    this.#binder = new Binder(core, {
      bound: (placement) => this.#bound(placement),
      failed: (placement, error) => this.#bindingFailed(placement, error),
      waits: (placement, ended) => {
        const cancel = (options.clock ?? systemClock).setTimer(nominateAfterMs, () => this.#nominate(placement));
        void ended.then(cancel);
      },
      refused: (placement, reason) => this.#refused(placement, reason),
    });
    this.#consultations = new Consultations({
      core,
      extenders,
      podOf: (key) => pods.get(key),
      nodeOf: (name) => nodes.get(name),
      settled: (outcome) => {
        this.#decided(outcome, performance.now());
        this.#flush();
      },
      failed: (pod, error) => this.#extenderFailed(pod, error),
    });
  }

  async run(): Promise<void> {
    const { client, signal } = this.#context;
    const failed = (error: unknown) => {
      if (!signal.aborted)
        this.#logger.warn(
          { error: String(error) },
          'could not deallocate or delete a ResourceClaim; its pod will be retried',
        );
    };
    const record = this.#reports.record.bind(this.#reports);
    if (!(await this.#known.ledBy({ client, wake: () => this.#wake?.(), record, failed }, signal))) return;
    this.#logger.info({ nodes: this.#known.nodes.size, waiting: this.#core.queue.size.active }, 'scheduling begins');
    // Use an abort listener, because racing every iteration against one long-lived promise would leak memory.
    const stop = () => {
      this.#wake?.();
      this.#binder.close();
    };
    signal.addEventListener('abort', stop, { once: true });
    const slices = new Slices({ isBacklog: true });
    while (!signal.aborted) {
      const decided = this.#known.pluginTimes.sample(() => this.#decideNext());
      if (decided && !slices.due) continue;
      this.#bindSoon();
      if (this.#victims.length >= victimsAtOnce) this.#preemptAll();
      await (decided ? slices.next() : this.#nextWake());
      await this.#binder.room();
      // Yield, so that further decisions do not starve the watch events about the victims, which preemptors wait for.
      if (this.#preempting > 0) await backlogsDone(gatherMs);
    }
    this.#held.close();
    this.#core.queue.close();
    this.#known.extenders.close();
  }

  /** Decides the next pod and acts on the outcome. Returns undefined if no pod is ready to be tried. */
  #decideNext(): Outcome | undefined {
    const startedMs = performance.now();
    const decided = this.#core.next(this.#attempt);
    if (decided && isQuestion(decided)) this.#consultations.ask(decided);
    else if (decided) this.#decided(decided, startedMs);
    return decided;
  }

  /** Wraps each decision, so that one that throws delays only its own pod. */
  readonly #attempt: Attempt = (pod, decide) => {
    const object = this.#known.pods.get(pod.key);
    if (object && this.#guard.skips(object)) return undefined;
    try {
      return object ? this.#guard.runSync(object, decide) : decide();
    } catch (error) {
      this.#logger.error({ pod: pod.key, err: error }, 'scheduling a pod failed, will retry');
      if (this.#core.cluster.isPlaced(pod.key)) this.#core.cluster.forget(pod.key);
      this.#core.queue.retry(pod);
      return { pod, message: `internal error: ${String(error)}`, nominatedNode: '', victims: [] };
    }
  };

  /**
   * Batches bindings and victim deletions, so that masters, agents and watchers can each process a whole batch in one
   * update.
   */
  #bindSoon(): void {
    if (this.#isGathering || (!this.#binder.hasDecided && this.#victims.length === 0)) return;
    if (performance.now() < this.#hurriesUntilMs) {
      this.#flush();
      return;
    }
    this.#isGathering = true;
    void this.#bindGathered();
  }

  async #bindGathered(): Promise<void> {
    if (this.#context.isBusy?.()) await this.#pace.turn();
    await backlogsDone(gatherMs);
    this.#isGathering = false;
    this.#flush();
  }

  #flush(): void {
    this.#preemptAll();
    this.#binder.flush();
  }

  #decided(decided: Placement | Unplaced, startedMs: number): void {
    this.#known.metrics.decided(decided, startedMs);
    this.#held.drop(decided.pod.key);
    if (decided.nodeName !== undefined) this.#binder.add(decided);
    else this.#unplaced(decided);
  }

  #nextWake(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Reports an unschedulable pod and queues its victims. A pod that was just deleted is skipped. */
  #unplaced({ pod, message, nominatedNode, victims }: Unplaced): void {
    if (victims.length > 0) this.#known.metrics.preempted(victims.length);
    const object = this.#known.pods.get(pod.key);
    if (!object) return;
    const leaving = victims.flatMap(({ key }) => this.#known.pods.get(key) ?? []);
    // If victims terminate slowly, write the nomination now, so that a new leader knows which pod they were preempted
    // for.
    if (leaving.some(takesTime)) void this.#reportUnschedulable(pod, message, nominatedNode);
    else this.#held.add(pod.key, () => this.#reportUnschedulable(pod, message, nominatedNode));
    for (const victim of leaving) this.#victims.push({ victim, preemptor: object, nodeName: nominatedNode });
  }

  async #reportUnschedulable(
    { key, uid }: PodInfo,
    message: string,
    nominatedNode: string,
    reason?: string,
  ): Promise<void> {
    const object = this.#known.pods.get(key);
    if (!object || (object.metadata?.uid ?? '') !== uid || object.spec?.nodeName) return;
    await this.#reports.unschedulable(object, message, nominatedNode, reason);
  }

  #preemptAll(): void {
    for (const preemption of this.#victims.splice(0)) void this.#preempt(preemption);
  }

  async #preempt({ victim, preemptor, nodeName }: Preemption): Promise<void> {
    this.#preempting++;
    const isGone = await this.#reports.preempt(victim, preemptor, nodeName);
    this.#preempting--;
    if (!isGone) this.#core.spare(podKey(victim));
  }

  #bound(placement: Placement): void {
    const { pod, nodeName } = placement;
    this.#known.metrics.bound(placement);
    this.#core.queue.done(pod.key);
    const object = this.#known.pods.get(pod.key);
    if (object) this.#reports.placed(object, nodeName);
  }

  #nominate({ pod, nodeName }: Placement): void {
    const object = this.#known.pods.get(pod.key);
    if (this.#context.signal.aborted || object?.metadata?.uid !== pod.uid || object.spec?.nodeName) return;
    void this.#reports.nominate(object, nodeName);
  }

  #refused(placement: Placement, message: string): void {
    const { pod } = placement;
    this.#core.release(placement);
    if (!this.#core.isWaiting(pod.key)) {
      this.#core.queue.done(pod.key);
      return;
    }
    this.#core.queue.park(pod, { message, refusedBy: new Set(), isShared: false });
    this.#unplaced({ pod, message, nominatedNode: '', victims: [] });
  }

  #extenderFailed(pod: PodInfo, error: Error): void {
    if (this.#context.signal.aborted) return;
    this.#core.queue.retry(pod);
    this.#logger.warn({ pod: pod.key, error: error.message }, 'an extender failed, will retry');
    this.#held.add(pod.key, () => this.#reportUnschedulable(pod, error.message, '', 'SchedulerError'));
  }

  #bindingFailed(placement: Placement, error: Error): void {
    const { pod, nodeName } = placement;
    this.#known.metrics.failed(placement);
    this.#core.release(placement);
    if (this.#context.signal.aborted) return;
    if (isReason(error, 'NotFound') || !this.#core.isWaiting(pod.key)) {
      this.#core.queue.done(pod.key);
      return;
    }
    this.#logger.warn({ pod: pod.key, node: nodeName, error: String(error) }, 'binding failed, will retry');
    this.#core.queue.retry(pod);
  }
}
