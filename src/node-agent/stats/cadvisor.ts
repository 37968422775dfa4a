/**
 * Renders `/metrics/cadvisor`: the resource usage of the node, its pods and their containers, with cAdvisor's names and
 * labels. Pure.
 */
import type { CgroupUsage, DiskTraffic } from '../cgroups/usage.ts';
import { type Labels, MetricsText } from './metrics-text.ts';
import { pressureResources } from './pressure.ts';
import type { InterfaceStats, PodStats, Summary } from './summary.ts';

const NANO = 1e9;
const MICRO = 1e6;

/** The usage of one container, or of a whole pod, for which `container` and `image` are empty. */
export interface MeasuredContainer {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly image: string;
  /** The runtime's container ID, or the pod's UID. */
  readonly id: string;
  /** The cgroup path. */
  readonly cgroup: string;
  readonly startedAtMs: number;
  readonly usage: CgroupUsage;
}

export interface MachineFacts {
  readonly cpus: number;
  readonly memoryBytes: number;
  /** Maps device numbers to a name, such as `8:0` to `/dev/sda`. */
  readonly deviceName: (device: string) => string;
}

export function cadvisorMetrics(
  { node, pods }: Summary,
  measured: readonly MeasuredContainer[],
  machine: MachineFacts,
): string {
  const text = new MetricsText();
  const rows = measured.map((one) => ({ ...one, labels: labelsOf(one) }));
  const root = { container: '', id: '/', image: '', name: '', namespace: '', pod: '' };

  text.metric('machine_cpu_cores', 'gauge', 'Number of logical CPU cores.', [[{}, machine.cpus]]);
  text.metric('machine_memory_bytes', 'gauge', 'Amount of memory installed on the machine.', [
    [{}, machine.memoryBytes],
  ]);
  text.metric('container_cpu_usage_seconds_total', 'counter', 'Cumulative cpu time consumed in seconds.', [
    [{ ...root, cpu: 'total' }, node.cpu.usageCoreNanoSeconds / NANO],
    ...rows.map(({ labels, usage }) => [{ ...labels, cpu: 'total' }, usage.cpuNs / NANO] as const),
  ]);

  const memory = (name: string, help: string, ofNode: number | undefined, read: (usage: CgroupUsage) => number) =>
    text.metric(name, 'gauge', help, [
      ...(ofNode === undefined ? [] : [[root, ofNode] as const]),
      ...rows.map(({ labels, usage }) => [labels, read(usage)] as const),
    ]);
  const { usageBytes, workingSetBytes, rssBytes } = node.memory;
  memory('container_memory_usage_bytes', 'Total memory usage in bytes.', usageBytes, (usage) => usage.memoryBytes);
  memory(
    'container_memory_working_set_bytes',
    'Current working set in bytes.',
    workingSetBytes,
    (usage) => usage.workingSetBytes,
  );
  memory('container_memory_rss', 'Size of RSS in bytes.', rssBytes, (usage) => usage.rssBytes);
  memory('container_memory_cache', 'Page cache memory in bytes.', undefined, (usage) => usage.cacheBytes);
  memory('container_memory_swap', 'Swap usage in bytes.', undefined, (usage) => usage.swapBytes);

  const limited = rows.filter(({ usage }) => usage.cpuPeriods > 0);
  const periods = (name: string, help: string, read: (usage: CgroupUsage) => number) =>
    text.metric(
      name,
      'counter',
      help,
      limited.map(({ labels, usage }) => [labels, read(usage)] as const),
    );
  periods(
    'container_cpu_cfs_periods_total',
    'Number of elapsed enforcement periods of the CPU limit.',
    (usage) => usage.cpuPeriods,
  );
  periods(
    'container_cpu_cfs_throttled_periods_total',
    'Number of throttled periods.',
    (usage) => usage.throttledPeriods,
  );
  periods(
    'container_cpu_cfs_throttled_seconds_total',
    'Total time throttled, in seconds.',
    (usage) => usage.throttledNs / NANO,
  );

  const started = rows.filter(({ container }) => container !== '');
  text.metric(
    'container_start_time_seconds',
    'gauge',
    'Start time of the container since unix epoch in seconds.',
    started.map(({ labels, startedAtMs }) => [labels, startedAtMs / 1000] as const),
  );
  text.metric(
    'container_processes',
    'gauge',
    'Number of processes and threads.',
    rows.map(({ labels, usage }) => [labels, usage.processes] as const),
  );

  const disks = started.flatMap(({ labels, usage }) =>
    usage.disks.map((disk) => ({ labels: { ...labels, device: machine.deviceName(disk.device) }, disk })),
  );
  const disk = (name: string, help: string, field: Exclude<keyof DiskTraffic, 'device'>) =>
    text.metric(
      name,
      'counter',
      help,
      disks.map((one) => [one.labels, one.disk[field]] as const),
    );
  disk('container_fs_reads_total', 'Cumulative count of reads completed.', 'reads');
  disk('container_fs_reads_bytes_total', 'Cumulative count of bytes read.', 'readBytes');
  disk('container_fs_writes_total', 'Cumulative count of writes completed.', 'writes');
  disk('container_fs_writes_bytes_total', 'Cumulative count of bytes written.', 'writtenBytes');

  const byName = new Map(rows.map((row) => [`${row.namespace}/${row.pod}/${row.container}`, row.labels]));
  text.metric(
    'container_fs_usage_bytes',
    'gauge',
    'Bytes in the writable layer.',
    pods.flatMap(({ podRef, containers }) =>
      containers.flatMap(({ name, rootfs }) => {
        const labels = byName.get(`${podRef.namespace}/${podRef.name}/${name}`);
        return labels && rootfs?.usedBytes !== undefined ? [[labels, rootfs.usedBytes] as const] : [];
      }),
    ),
  );
  addTraffic(text, pods, byName);
  const ofPods = pods.flatMap((pod) =>
    [{ ...pod, name: '' }, ...pod.containers].flatMap((stats) => {
      const labels = byName.get(`${pod.podRef.namespace}/${pod.podRef.name}/${stats.name}`);
      return labels ? [[labels, stats] as const] : [];
    }),
  );
  addPressure(text, [[root, node], ...ofPods]);
  return text.toString();
}

function addPressure(text: MetricsText, rows: readonly (readonly [Labels, Pick<PodStats, 'cpu' | 'memory' | 'io'>])[]) {
  const kinds = [
    ['stalled', 'full', 'all tasks'],
    ['waiting', 'some', 'at least one task'],
  ] as const;
  for (const resource of pressureResources) {
    for (const [name, kind, who] of kinds) {
      const samples = rows.flatMap(([labels, stats]) => {
        const psi = stats[resource]?.psi;
        return psi ? [[labels, psi[kind].total / MICRO] as const] : [];
      });
      const help = `Time in which ${who} waited for ${resource}.`;
      text.metric(`container_pressure_${resource}_${name}_seconds_total`, 'counter', help, samples);
    }
  }
}

/** Network traffic is reported per pod, because its containers share a network namespace. */
function addTraffic(text: MetricsText, pods: Summary['pods'], byName: ReadonlyMap<string, Labels>): void {
  const traffic = pods.flatMap(({ podRef, network }) => {
    const labels = byName.get(`${podRef.namespace}/${podRef.name}/`);
    return labels ? (network?.interfaces ?? []).map((of) => ({ labels: { ...labels, interface: of.name }, of })) : [];
  });
  const fields: readonly (readonly [string, Exclude<keyof InterfaceStats, 'name'>])[] = [
    ['receive_bytes', 'rxBytes'],
    ['receive_packets', 'rxPackets'],
    ['receive_packets_dropped', 'rxDropped'],
    ['receive_errors', 'rxErrors'],
    ['transmit_bytes', 'txBytes'],
    ['transmit_packets', 'txPackets'],
    ['transmit_packets_dropped', 'txDropped'],
    ['transmit_errors', 'txErrors'],
  ];
  for (const [name, field] of fields) {
    text.metric(
      `container_network_${name}_total`,
      'counter',
      `Cumulative count: ${name.replaceAll('_', ' ')}.`,
      traffic.map(({ labels, of }) => [labels, of[field]] as const),
    );
  }
}

function labelsOf({ container, image, id, cgroup, namespace, pod }: MeasuredContainer): Labels {
  return { container, id: cgroup, image, name: container === '' ? '' : id, namespace, pod };
}
