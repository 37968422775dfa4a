/**
 * The agent's metrics about its own work, under kubelet's names. They are process-wide, because each real node has its
 * own process.
 */
import { metrics } from '../../lib/metrics/registry.ts';

const secondsBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** Buckets for pod start times, in seconds, up to an hour. */
const startBuckets = [
  0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60, 120, 180, 240, 300, 360, 480, 600, 900, 1200, 1800, 2700, 3600,
];

const runtimeOperations = metrics.counter({
  name: 'kubelet_runtime_operations_total',
  help: 'Calls to the container runtime.',
  labels: ['operation_type'],
});
const runtimeErrors = metrics.counter({
  name: 'kubelet_runtime_operations_errors_total',
  help: 'Calls to the container runtime that failed.',
  labels: ['operation_type'],
});
const runtimeDurations = metrics.histogram({
  name: 'kubelet_runtime_operations_duration_seconds',
  help: 'Duration of calls to the container runtime.',
  labels: ['operation_type'],
  buckets: secondsBuckets,
});
const workerDurations = metrics.histogram({
  name: 'kubelet_pod_worker_duration_seconds',
  help: 'Duration of one pod worker iteration: observe, plan and execute a step.',
  labels: ['operation_type'],
  buckets: secondsBuckets,
});
const cgroupDurations = metrics.histogram({
  name: 'kubelet_cgroup_manager_duration_seconds',
  help: 'Duration of changes to pod cgroups.',
  labels: ['operation_type'],
  buckets: secondsBuckets,
});
export const podStarts = metrics
  .histogram({
    name: 'kubelet_pod_start_duration_seconds',
    help: "Time from a new pod's arrival on the node until it is running.",
    buckets: startBuckets,
  })
  .with();
export const relists = metrics
  .histogram({
    name: 'kubelet_pleg_relist_duration_seconds',
    help: 'Duration of listing all sandboxes and containers in the runtime.',
    buckets: secondsBuckets,
  })
  .with();
export const relistIntervals = metrics
  .histogram({
    name: 'kubelet_pleg_relist_interval_seconds',
    help: 'Time from one listing of the runtime to the next.',
    buckets: [...secondsBuckets, 15, 30, 60],
  })
  .with();
export const evictions = metrics.counter({
  name: 'kubelet_evictions',
  help: 'Pods that the node evicted, by eviction signal.',
  labels: ['eviction_signal'],
});
export const clientRenewalErrors = metrics
  .counter({
    name: 'kubelet_certificate_manager_client_expiration_renew_errors',
    help: "Failed attempts to renew the node's client certificate.",
  })
  .with();
export const serverRenewalErrors = metrics
  .counter({
    name: 'kubelet_server_expiration_renew_errors',
    help: "Failed attempts to renew the agent's serving certificate, which is also its client certificate.",
  })
  .with();

/**
 * Records the count, errors and duration of a runtime call. `name` is the CRI method: `RunPodSandbox` is counted as
 * `run_podsandbox`.
 */
export async function countRuntimeCall<T>(name: string, call: Promise<T>): Promise<T> {
  const type = name
    .replace('PodSandbox', 'Podsandbox')
    .replace(/(?<=[a-z])[A-Z]/g, (letter) => `_${letter}`)
    .toLowerCase();
  const startedMs = performance.now();
  runtimeOperations.with(type).add();
  try {
    return await call;
  } catch (error) {
    runtimeErrors.with(type).add();
    throw error;
  } finally {
    runtimeDurations.with(type).observe((performance.now() - startedMs) / 1000);
  }
}

const turns = { create: workerDurations.with('create'), update: workerDurations.with('sync') };

/** Records the duration of a worker iteration, as `create` for a starting pod and `sync` otherwise. */
export function podWorked(isStarting: boolean, startedMs: number): void {
  (isStarting ? turns.create : turns.update).observe((performance.now() - startedMs) / 1000);
}

export async function countCgroupChange<T>(type: 'update' | 'destroy', change: Promise<T>): Promise<T> {
  const startedMs = performance.now();
  try {
    return await change;
  } finally {
    cgroupDurations.with(type).observe((performance.now() - startedMs) / 1000);
  }
}
