/** Metrics of work queues, under the names that Kubernetes' controllers use. */
import type { Logger } from '../lib/logger.ts';
import type { Observations, Value } from '../lib/metrics/metric.ts';
import { metrics } from '../lib/metrics/registry.ts';

const labels = ['name'];
const secondsBuckets = [1e-6, 1e-5, 1e-4, 1e-3, 1e-2, 1e-1, 1, 10];

const depths = new Map<string, { readonly depth: number }>();
metrics.sampled({ name: 'workqueue_depth', help: 'Keys that are waiting for a worker.', labels, type: 'gauge' }, () =>
  [...depths].map(([name, { depth }]) => [[name], depth] as const),
);
const retries = metrics.counter({ name: 'workqueue_retries_total', help: 'Reconciliations that failed.', labels });
const adds = metrics.counter({ name: 'workqueue_adds_total', help: 'Keys that were added to the queue.', labels });
const waits = metrics.histogram({
  name: 'workqueue_queue_duration_seconds',
  help: 'Time that a key waited for a worker, in seconds.',
  labels,
  buckets: secondsBuckets,
});
const work = metrics.histogram({
  name: 'workqueue_work_duration_seconds',
  help: 'Duration of one reconciliation, in seconds.',
  labels,
  buckets: secondsBuckets,
});

export interface QueueMetrics {
  readonly adds: Value;
  readonly waits: Observations;
  readonly retries: Value;
  readonly work: Observations;
  end(): void;
}

/**
 * Registers the queue's metrics. The queue's name is the `controller` or `part` binding of `logger`, or else `unnamed`.
 */
export function observeQueue(queue: { readonly depth: number }, logger: Logger | undefined): QueueMetrics {
  const { controller, part } = (logger?.bindings?.() ?? {}) as { controller?: string; part?: string };
  const name = controller ?? part ?? 'unnamed';
  depths.set(name, queue);
  return {
    adds: adds.with(name),
    waits: waits.with(name),
    retries: retries.with(name),
    work: work.with(name),
    end() {
      if (depths.get(name) === queue) depths.delete(name);
    },
  };
}
