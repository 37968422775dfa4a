/**
 * Renders `/metrics/resource` and `/metrics/probes` from a node's {@link Summary} and probe counts, under kubelet's
 * names. Pure.
 */

import { type Labels, MetricsText } from './metrics-text.ts';
import type { ProcessFacts } from './released-metrics.ts';
import type { PodStats, Summary, SwapStats } from './summary.ts';

const NANO = 1e9;

const podLabels = ({ podRef }: PodStats): Labels => ({ namespace: podRef.namespace, pod: podRef.name });

export function probeMetrics(counts: ProcessFacts['probes'] | ProcessFacts): string {
  const probes = 'probes' in counts ? counts.probes : counts;
  const text = new MetricsText();
  const help = 'Cumulative number of a liveness, readiness or startup probe for a container by result.';
  text.metric('prober_probe_total', 'counter', help, probes);
  return text.toString();
}

export function resourceMetrics({ node, pods }: Summary): string {
  const text = new MetricsText();
  const containers = pods.flatMap((pod) =>
    pod.containers.map((container) => ({ labels: { container: container.name, ...podLabels(pod) }, container })),
  );
  const seconds = (time: string) => Date.parse(time) / 1000;
  text.metric(
    'container_cpu_usage_seconds_total',
    'counter',
    'Cumulative cpu time consumed by the container in core-seconds',
    containers.map(({ labels, container }) => [labels, container.cpu.usageCoreNanoSeconds / NANO]),
  );
  text.metric(
    'container_memory_working_set_bytes',
    'gauge',
    'Current working set of the container in bytes',
    containers.map(({ labels, container }) => [labels, container.memory.workingSetBytes]),
  );
  text.metric(
    'container_start_time_seconds',
    'gauge',
    'Start time of the container since unix epoch in seconds',
    containers.map(({ labels, container }) => [labels, seconds(container.startTime)]),
  );
  text.metric('node_cpu_usage_seconds_total', 'counter', 'Cumulative cpu time consumed by the node in core-seconds', [
    [{}, node.cpu.usageCoreNanoSeconds / NANO],
  ]);
  text.metric('node_memory_working_set_bytes', 'gauge', 'Current working set of the node in bytes', [
    [{}, node.memory.workingSetBytes],
  ]);
  text.metric(
    'pod_cpu_usage_seconds_total',
    'counter',
    'Cumulative cpu time consumed by the pod in core-seconds',
    pods.flatMap((pod) => (pod.cpu ? [[podLabels(pod), pod.cpu.usageCoreNanoSeconds / NANO] as const] : [])),
  );
  text.metric(
    'pod_memory_working_set_bytes',
    'gauge',
    'Current working set of the pod in bytes',
    pods.flatMap((pod) => (pod.memory ? [[podLabels(pod), pod.memory.workingSetBytes] as const] : [])),
  );
  const swap = (of: string, rows: readonly (readonly [Labels, SwapStats | undefined])[]) =>
    text.metric(
      `${of}_swap_usage_bytes`,
      'gauge',
      `Current swap usage of the ${of} in bytes`,
      rows.flatMap(([labels, stats]) => (stats ? [[labels, stats.swapUsageBytes] as const] : [])),
    );
  swap('node', [[{}, node.swap]]);
  swap(
    'pod',
    pods.map((pod) => [podLabels(pod), pod.swap]),
  );
  swap(
    'container',
    containers.map(({ labels, container }) => [labels, container.swap]),
  );
  text.metric('scrape_error', 'gauge', '1 if there was an error while getting container metrics, 0 otherwise', [
    [{}, 0],
  ]);
  return text.toString();
}

/** @deprecated Use `cadvisor.ts` and src/lib/metrics. */
export { cadvisorMetrics, type ProcessFacts, processMetrics } from './released-metrics.ts';
