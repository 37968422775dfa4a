/** The node metrics that are sampled on each request to `/metrics`, under kubelet's names. */
import { readFileSync } from 'node:fs';
import { addProcessMetrics } from '../../lib/metrics/process-metrics.ts';
import type { MetricsRegistry } from '../../lib/metrics/registry.ts';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { PodWorker } from '../pod/worker.ts';

export interface NodeMetricsOptions {
  readonly nodeName: string;
  readonly version: string;
  readonly workers: ReadonlyMap<string, PodWorker>;
  /** The node's certificate, used both as a client and by the agent's HTTPS server. */
  readonly certFile: string | undefined;
}

export function addNodeMetrics(metrics: MetricsRegistry, options: NodeMetricsOptions): void {
  const { nodeName, version, workers, certFile } = options;
  addProcessMetrics(metrics);
  const build = {
    name: 'kubernetes_build_info',
    help: 'The Kubernetes version of this agent.',
    type: 'gauge' as const,
  };
  metrics.sampled({ ...build, labels: ['git_version', 'major', 'minor'] }, () => [
    [[version, ...(/^v(\d+)\.(\d+)/.exec(version)?.slice(1) ?? ['', ''])], 1],
  ]);
  const node = { name: 'kubelet_node_name', help: "The node's name.", type: 'gauge' as const };
  metrics.sampled({ ...node, labels: ['node'] }, () => [[[nodeName], 1]]);
  const pods = { name: 'kubelet_running_pods', help: 'Pods that have a running sandbox.', type: 'gauge' as const };
  metrics.sampled(pods, () => [[[], [...workers.values()].filter(({ seen }) => seen.sandboxes[0]?.ready).length]]);
  const containers = { name: 'kubelet_running_containers', help: 'Containers by state.', type: 'gauge' as const };
  metrics.sampled({ ...containers, labels: ['container_state'] }, () => {
    const counts = new Map<string, number>();
    for (const { seen } of workers.values())
      for (const { state } of seen.containers) counts.set(state, (counts.get(state) ?? 0) + 1);
    return [...counts].map(([state, count]) => [[state], count] as const);
  });
  addVolumes(metrics, workers);
  if (certFile === undefined) return;
  for (const side of ['client', 'server']) {
    const name = `kubelet_certificate_manager_${side}_ttl_seconds`;
    metrics.sampled({ name, help: "Seconds until the node's certificate expires.", type: 'gauge' }, () => {
      const [certificate] = parseCertificates(readFileSync(certFile));
      return certificate ? [[[], (Date.parse(certificate.validTo) - Date.now()) / 1000]] : [];
    });
  }
}

/** Maps a volume source field to kubelet's plugin name, such as `emptyDir` to `kubernetes.io/empty-dir`. */
function pluginName(source: string): string {
  const name = source === 'configMap' ? 'configmap' : source.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return `kubernetes.io/${name}`;
}

/** Counts the volumes of all assigned pods as desired, and those of pods with containers as actual. */
function addVolumes(metrics: MetricsRegistry, workers: ReadonlyMap<string, PodWorker>): void {
  const described = {
    name: 'volume_manager_total_volumes',
    help: 'Number of pod volumes, by plugin and state.',
    type: 'gauge' as const,
  };
  metrics.sampled({ ...described, labels: ['plugin_name', 'state'] }, () => {
    const counts = new Map<string, number>();
    for (const { pod, seen } of workers.values()) {
      const states = ['desired_state_of_world', ...(seen.containers.length > 0 ? ['actual_state_of_world'] : [])];
      for (const volume of pod.spec.volumes ?? []) {
        const source = Object.keys(volume).find((key) => key !== 'name') ?? 'emptyDir';
        const plugin = pluginName(source);
        for (const state of states) counts.set(`${plugin} ${state}`, (counts.get(`${plugin} ${state}`) ?? 0) + 1);
      }
    }
    return [...counts].map(([key, count]) => [key.split(' '), count] as const);
  });
}
