/** The scheduler's metrics, under kube-scheduler's names. */
import type { Observations, Value } from '../lib/metrics/metric.ts';
import { metrics } from '../lib/metrics/registry.ts';
import type { PodInfo } from './types.ts';

const doubling = (first: number, count: number) => Array.from({ length: count }, (_, index) => first * 2 ** index);
const result = ['profile', 'result'];

const attempts = metrics.counter({
  name: 'scheduler_schedule_attempts_total',
  help: 'Attempts to schedule a pod, by result.',
  labels: result,
});
const attemptDurations = metrics.histogram({
  name: 'scheduler_scheduling_attempt_duration_seconds',
  help: 'Duration of one scheduling attempt, including the binding.',
  labels: result,
  buckets: doubling(0.001, 15),
});
const decisions = metrics
  .histogram({
    name: 'scheduler_scheduling_algorithm_duration_seconds',
    help: 'Time to choose a node for one pod.',
    buckets: doubling(0.0001, 16),
  })
  .with();
const waits = metrics
  .histogram({
    name: 'scheduler_pod_scheduling_sli_duration_seconds',
    help: "Time from a pod's arrival in the scheduler to its binding, over all attempts.",
    buckets: doubling(0.01, 20),
  })
  .with();

const preemptions = metrics
  .counter({ name: 'scheduler_preemption_attempts_total', help: 'Scheduling attempts that preempted other pods.' })
  .with();
const victims = metrics
  .histogram({
    name: 'scheduler_preemption_victims',
    help: 'Number of victims per preemption.',
    buckets: doubling(1, 7),
  })
  .with();

interface Outcome {
  readonly count: Value;
  readonly durations: Observations;
}
type Result = 'scheduled' | 'unschedulable' | 'error';
const outcomeOf = (profile: string, name: Result): Outcome => ({
  count: attempts.with(profile, name),
  durations: attemptDurations.with(profile, name),
});

/**
 * The result of a scheduling attempt. `nodeName` is absent if the pod was not placed. The pod's scheduler name is the
 * `profile` label.
 */
interface Decided {
  readonly pod: PodInfo;
  readonly nodeName?: string | undefined;
}

interface QueueSize {
  readonly active: number;
  readonly backingOff: number;
  readonly unschedulable: number;
}

export class SchedulerMetrics {
  readonly #arrivedMs = new Map<string, number>();
  readonly #decidedFromMs = new WeakMap<object, number>();

  /** Exports the queue sizes. Only the leading scheduler does this, because the others hold the same pods. */
  showQueues(size: () => QueueSize, signal?: AbortSignal): void {
    const pending = { name: 'scheduler_pending_pods', help: 'Pods without a node, by queue.', type: 'gauge' as const };
    metrics.sampled(
      { ...pending, labels: ['queue'] },
      () => {
        const { active, backingOff, unschedulable } = size();
        return [
          [['active'], active],
          [['backoff'], backingOff],
          [['unschedulable'], unschedulable],
        ];
      },
      signal,
    );
  }

  arrived(key: string): void {
    if (!this.#arrivedMs.has(key)) this.#arrivedMs.set(key, performance.now());
  }

  /** Forgets a pod that is no longer pending for this scheduler. */
  gone(key: string): void {
    this.#arrivedMs.delete(key);
  }

  decided(decision: Decided, startedMs: number): void {
    const ms = performance.now() - startedMs;
    decisions.observe(ms / 1000);
    if (decision.nodeName === undefined) this.#ended(decision, 'unschedulable', ms);
    else this.#decidedFromMs.set(decision, startedMs);
  }

  preempted(count: number): void {
    preemptions.add();
    victims.observe(count);
  }

  bound(placement: Decided): void {
    const nowMs = performance.now();
    this.#ended(placement, 'scheduled', nowMs - (this.#decidedFromMs.get(placement) ?? nowMs));
    const arrivedMs = this.#arrivedMs.get(placement.pod.key);
    if (arrivedMs !== undefined) waits.observe((nowMs - arrivedMs) / 1000);
    this.#arrivedMs.delete(placement.pod.key);
  }

  failed(placement: Decided): void {
    const nowMs = performance.now();
    this.#ended(placement, 'error', nowMs - (this.#decidedFromMs.get(placement) ?? nowMs));
  }

  #ended({ pod }: Decided, result: Result, ms: number): void {
    const { count, durations } = outcomeOf(pod.shape.schedulerName, result);
    count.add();
    durations.observe(ms / 1000);
  }
}
