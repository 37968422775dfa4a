/** Containers as pods tell of them. Each start of a container is an attempt, with a log of its own. */
import type { Metadata } from '../api/table.ts';
import type { KeptLog } from './deleted-pods.ts';

interface ContainerState {
  readonly running?: object;
  readonly waiting?: { readonly reason?: string; readonly message?: string };
  readonly terminated?: { readonly exitCode?: number; readonly reason?: string };
}

interface ContainerStatus {
  readonly name: string;
  readonly containerID?: string;
  readonly restartCount?: number;
  readonly state?: ContainerState;
  readonly lastState?: ContainerState;
}

interface Named {
  readonly name: string;
}

export interface Pod {
  readonly metadata: Metadata & { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec?: {
    readonly containers?: readonly Named[];
    readonly initContainers?: readonly Named[];
    readonly ephemeralContainers?: readonly Named[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly containerStatuses?: readonly ContainerStatus[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly ephemeralContainerStatuses?: readonly ContainerStatus[];
  };
  /** The pod was deleted. */
  readonly keptLog?: KeptLog;
}

export interface Attempt {
  /** Of all containers of all pods. */
  readonly id: string;
  /** The same for all attempts of a container; the log of a deleted pod has them all, and this for its {@link id}. */
  readonly containerId: string;
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly restarts: number;
  readonly isRunning: boolean;
  readonly keptLog?: KeptLog;
}

/** The one that is meant first, as for kubectl, then the others, those for the start at the end. */
export function containersOf({ metadata, spec = {} }: Pod): readonly string[] {
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec;
  const names = [...containers, ...ephemeralContainers, ...initContainers].map(({ name }) => name);
  const chosen = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  return chosen && names.includes(chosen) ? [chosen, ...names.filter((name) => name !== chosen)] : names;
}

/** The first container, or the init container that keeps it from starting. */
export function defaultContainer(pods: readonly Pod[]): string {
  const [first = ''] = pods.flatMap(containersOf);
  if (pods.some((pod) => attemptOf(pod, first))) return first;
  const started = pods.flatMap((pod) => pod.spec?.initContainers?.findLast(({ name }) => attemptOf(pod, name)) ?? []);
  return started[0]?.name ?? first;
}

function statusOf({ status = {} }: Pod, container: string): ContainerStatus | undefined {
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = status;
  const all = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses];
  return all.find(({ name }) => name === container);
}

/** Undefined: it has not been started yet, so there is no log. */
export function attemptOf(pod: Pod, container: string): Attempt | undefined {
  const { name, namespace = '', uid = '' } = pod.metadata;
  const containerId = `${uid}/${container}`;
  const own = { containerId, namespace, pod: name, container };
  const { keptLog } = pod;
  if (keptLog)
    return containersOf(pod).includes(container)
      ? { ...own, id: containerId, restarts: 0, isRunning: false, keptLog }
      : undefined;
  const status = statusOf(pod, container);
  if (!status?.containerID) return undefined;
  return {
    ...own,
    id: `${containerId}/${status.containerID}`,
    restarts: status.restartCount ?? 0,
    isRunning: status.state?.running !== undefined,
  };
}

/** Whether there is a log of the time before the last start. */
export function hasPrevious(pod: Pod, container: string): boolean {
  return (statusOf(pod, container)?.restartCount ?? 0) > 0;
}

/** Why nothing comes from it now; empty: it runs. */
export function stillness(pod: Pod, container: string): string {
  if (pod.keptLog) return 'The pod was deleted';
  const status = statusOf(pod, container);
  const { running, waiting, terminated } = status?.state ?? {};
  if (running) return '';
  if (terminated) return `The container terminated with exit code ${terminated.exitCode ?? 0}`;
  const why = [waiting?.reason, waiting?.message].filter(Boolean).join(': ');
  return `The container is waiting to start${why && ` (${why})`}`;
}
