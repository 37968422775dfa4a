/** Provides the content of the agent's read-only HTTP endpoints: health, pods, stats, metrics and configuration. */
import { availableParallelism, totalmem } from 'node:os';
import type { KubernetesObject } from '../api/types.ts';
import { HealthMetrics } from '../lib/metrics/health-metrics.ts';
import { metrics } from '../lib/metrics/registry.ts';
import type { Machine } from './node/machine.ts';
import type { PodWorker } from './pod/worker.ts';
import type { ProbeManager } from './probes/probe-manager.ts';
import { cadvisorMetrics } from './stats/cadvisor.ts';
import { claimMetrics } from './stats/claim-usage.ts';
import type { SampledPod, StatsCollector } from './stats/collector.ts';
import { deviceName } from './stats/proc.ts';
import { probeMetrics, resourceMetrics } from './stats/prometheus.ts';
import type { NodePages } from './streaming/handle-node-page.ts';

export interface NodePagesOptions {
  readonly stats: StatsCollector;
  readonly workers: ReadonlyMap<string, PodWorker>;
  readonly probes: ProbeManager;
  readonly configuration: object;
  /** Default: this host. */
  readonly machine?: Pick<Machine, 'cpus' | 'memoryBytes'>;
  /** Returns the metrics of the node's network. */
  readonly networkMetrics?: (() => Promise<string>) | undefined;
  readonly problem: () => string | undefined;
}

export function createNodePages(options: NodePagesOptions): NodePages {
  const { stats, workers, probes, configuration, networkMetrics, problem } = options;
  const { machine = { cpus: availableParallelism(), memoryBytes: totalmem() } } = options;
  const health = new HealthMetrics();
  return {
    problem,
    configuration: () => configuration,
    summary: (onlyCpuAndMemory) => stats.summary(onlyCpuAndMemory),
    pods: () => [...workers.values()].map(({ pod, status }) => ({ ...pod, status }) as unknown as KubernetesObject),
    async metrics(kind) {
      switch (kind) {
        case 'resource':
          return resourceMetrics(await stats.summary(true));
        case 'cadvisor':
          return cadvisorMetrics(await stats.summary(false), await stats.measured(), { ...machine, deviceName });
        case 'probes':
          return probeMetrics(probeCounts(workers, probes));
        case 'slis':
          return health.text([
            { name: 'ping', type: 'healthz', ok: true },
            { name: 'syncloop', type: 'healthz', ok: problem() === undefined },
          ]);
        case 'process':
          return metrics.text() + claimMetrics(await stats.claims()) + ((await networkMetrics?.()) ?? '');
      }
    },
  };
}

/** Yields the pods whose first sandbox is ready. */
export function* sampledPods(workers: Iterable<PodWorker>): Iterable<SampledPod> {
  for (const worker of workers) {
    const sampled = sampledPod(worker);
    if (sampled) yield sampled;
  }
}

/** Returns undefined unless the pod has a ready sandbox. */
export function sampledPod({ pod, admitted, seen, status }: PodWorker): SampledPod | undefined {
  const [sandbox] = seen.sandboxes;
  if (!sandbox?.ready) return undefined;
  const containers = seen.containers.filter(({ state }) => state === 'running');
  const startedAtMs = status?.startTime === undefined ? sandbox.createdAtMs : Date.parse(status.startTime);
  return { pod: admitted ?? pod, sandbox, containers, startedAtMs };
}

function probeCounts(workers: ReadonlyMap<string, PodWorker>, probes: ProbeManager) {
  return [...probes.counts()].flatMap(({ podUid, container, kind, successes, failures }) => {
    const { name = '', namespace = '' } = workers.get(podUid)?.pod.metadata ?? {};
    const probeType = `${kind.charAt(0).toUpperCase()}${kind.slice(1)}`;
    const labels = { container, namespace, pod: name, pod_uid: podUid, probe_type: probeType };
    return [
      [{ ...labels, result: 'successful' }, successes] as const,
      [{ ...labels, result: 'failed' }, failures] as const,
    ];
  });
}
