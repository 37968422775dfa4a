/** Describes the containers of a pod or pod template. Pure. */
import { parseQuantity } from '../text/quantity.ts';
import type { Tone } from '../text/tone.ts';
import type { Container, ContainerStatus, Pod, Probe, Resources, Termination, Variable } from './types.ts';
import { formatCpu, formatMemory, type Usage } from './usage.ts';

export interface PodContainer {
  readonly role: 'init' | 'sidecar' | 'app' | 'ephemeral';
  readonly spec: Container;
  readonly status: ContainerStatus | undefined;
}

/** Returns the containers in start order. */
export function containersIn({ spec = {}, status = {} }: Pick<Pod, 'spec' | 'status'>): PodContainer[] {
  const pair = (
    role: PodContainer['role'],
    list: readonly Container[] = [],
    statuses: readonly ContainerStatus[] = [],
  ) =>
    list.map(
      (one): PodContainer => ({
        role: role === 'init' && one.restartPolicy === 'Always' ? 'sidecar' : role,
        spec: one,
        status: statuses.find(({ name }) => name === one.name),
      }),
    );
  return [
    ...pair('init', spec.initContainers, status.initContainerStatuses),
    ...pair('app', spec.containers, status.containerStatuses),
    ...pair('ephemeral', spec.ephemeralContainers, status.ephemeralContainerStatuses),
  ];
}

export function describeState({ role, status }: PodContainer): { readonly text: string; readonly tone: Tone } {
  const { running, waiting, terminated } = status?.state ?? {};
  if (terminated) {
    return { text: `Terminated: ${describeExit(terminated)}`, tone: terminated.exitCode ? 'bad' : 'plain' };
  }
  if (running) {
    if (role === 'init' || role === 'ephemeral') return { text: 'Running', tone: 'busy' };
    return status?.ready ? { text: 'Running, ready', tone: 'good' } : { text: 'Running, not ready', tone: 'busy' };
  }
  if (!waiting?.reason) return { text: 'Not started', tone: 'busy' };
  return { text: `Waiting: ${waiting.reason}`, tone: isStarting(waiting.reason) ? 'busy' : 'bad' };
}

/** Whether the waiting reason is empty or is a normal step of a container's start. */
export const isStarting = (reason: string): boolean => /^(ContainerCreating|PodInitializing|)$/.test(reason);

const signals: Readonly<Record<number, string>> = {
  130: 'SIGINT',
  134: 'SIGABRT',
  137: 'SIGKILL',
  139: 'SIGSEGV',
  143: 'SIGTERM',
};

/** Formats an exit, such as `exit code 137 (OOMKilled)` or `exit code 143 (SIGTERM)`. */
export function describeExit({ exitCode = 0, reason }: Termination): string {
  const cause = reason && reason !== 'Error' ? reason : signals[exitCode];
  return `exit code ${exitCode}${cause ? ` (${cause})` : ''}`;
}

export interface ResourceRow {
  readonly name: string;
  readonly usage: string | undefined;
  readonly request: string | undefined;
  readonly limit: string | undefined;
  /** Usage as a fraction of the limit, if both are known. */
  readonly share: number | undefined;
}

/** CPU and memory, then any other resource with a request or limit. */
export function resourceRows({ requests = {}, limits = {} }: Resources = {}, usage?: Usage): ResourceRow[] {
  const row = (key: string, name = key, used?: number, format: (amount: number) => string = String): ResourceRow => {
    const limit = parseQuantity(limits[key] ?? '');
    return {
      name,
      usage: used === undefined ? undefined : format(used),
      request: requests[key],
      limit: limits[key],
      share: used !== undefined && limit > 0 ? used / limit : undefined,
    };
  };
  const others = Object.keys({ ...requests, ...limits }).filter((key) => key !== 'cpu' && key !== 'memory');
  return [
    row('cpu', 'CPU', usage?.cpuCores, formatCpu),
    row('memory', 'Memory', usage?.memoryBytes, formatMemory),
    ...others.map((key) => row(key)),
  ];
}

export interface Setting {
  readonly name: string;
  readonly lines: readonly string[];
}

/**
 * Describes a container's command, arguments, ports, environment, mounts and probes. For values from Secrets and
 * ConfigMaps it shows only the source.
 */
export function settingsOf(container: Container): Setting[] {
  const { command = [], args = [], ports = [], env = [], envFrom = [], volumeMounts = [] } = container;
  const sources = envFrom.map(({ prefix = '', secretRef, configMapRef }) => {
    return `${prefix}* from ${secretRef ? `Secret ${secretRef.name}` : `ConfigMap ${configMapRef?.name}`}`;
  });
  return [
    { name: 'Command', lines: commandLine(command) },
    { name: 'Arguments', lines: commandLine(args) },
    {
      name: 'Ports',
      lines: ports.map(({ containerPort, protocol = 'TCP', name }) =>
        `${containerPort}/${protocol} ${name ?? ''}`.trim(),
      ),
    },
    { name: 'Environment', lines: [...sources, ...env.map(describeVariable)] },
    {
      name: 'Mounts',
      lines: volumeMounts.map(
        ({ name, mountPath, readOnly }) => `${mountPath} from ${name}${readOnly ? ' (read-only)' : ''}`,
      ),
    },
    { name: 'Startup probe', lines: describeProbe(container.startupProbe) },
    { name: 'Readiness probe', lines: describeProbe(container.readinessProbe) },
    { name: 'Liveness probe', lines: describeProbe(container.livenessProbe) },
  ].filter(({ lines }) => lines.length > 0);
}

function commandLine(words: readonly string[]): string[] {
  const quote = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
  return words.length > 0 ? [words.map(quote).join(' ')] : [];
}

function describeVariable({ name, value = '', valueFrom }: Variable): string {
  if (!valueFrom) return `${name}=${value}`;
  const { secretKeyRef, configMapKeyRef, fieldRef, resourceFieldRef } = valueFrom;
  const reference = secretKeyRef ?? configMapKeyRef;
  if (reference) return `${name} from ${secretKeyRef ? 'Secret' : 'ConfigMap'} ${reference.name}, key ${reference.key}`;
  return `${name} from ${fieldRef?.fieldPath ?? resourceFieldRef?.resource ?? JSON.stringify(valueFrom)}`;
}

function describeProbe(probe: Probe | undefined): string[] {
  if (!probe) return [];
  const { httpGet, tcpSocket, grpc, exec, periodSeconds = 10, failureThreshold = 3 } = probe;
  const check =
    (httpGet && `${httpGet.scheme ?? 'HTTP'} GET :${httpGet.port}${httpGet.path ?? '/'}`) ??
    (tcpSocket && `TCP :${tcpSocket.port}`) ??
    (grpc && `gRPC :${grpc.port}`) ??
    `exec ${commandLine(exec?.command ?? [])}`;
  return [`${check}, every ${periodSeconds}s, failure threshold ${failureThreshold}`];
}
