/** Reads container states from pods. Each start of a container is an attempt, which has its own log. */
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
  /** The location of the retained log. It is set only if the pod has been deleted. */
  readonly keptLog?: KeptLog;
}

export interface Attempt {
  /** Unique across all containers of all pods. */
  readonly id: string;
  /**
   * The same for all attempts of a container. A deleted pod's log covers all attempts, and uses this as its {@link id}.
   */
  readonly containerId: string;
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly restarts: number;
  readonly isRunning: boolean;
  readonly keptLog?: KeptLog;
}

/** Returns the container names: the default container first, as in kubectl, and init containers last. */
export function containersOf({ metadata, spec = {} }: Pod): readonly string[] {
  const { containers = [], initContainers = [], ephemeralContainers = [] } = spec;
  const names = [...containers, ...ephemeralContainers, ...initContainers].map(({ name }) => name);
  const chosen = metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  return chosen && names.includes(chosen) ? [chosen, ...names.filter((name) => name !== chosen)] : names;
}

/**
 * Returns the default container. If that has not started in any pod, returns the last init container that has started,
 * if there is one.
 */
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

/** Returns undefined if the pod has no such container, or the container has not started yet and so has no log. */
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

/** Whether the container has restarted, and so has a previous log. */
export function hasPrevious(pod: Pod, container: string): boolean {
  return (statusOf(pod, container)?.restartCount ?? 0) > 0;
}

/** Explains why the container produces no output, or returns an empty string if it is running. */
export function stillness(pod: Pod, container: string): string {
  if (pod.keptLog) return 'The pod was deleted';
  const status = statusOf(pod, container);
  const { running, waiting, terminated } = status?.state ?? {};
  if (running) return '';
  if (terminated) return `The container terminated with exit code ${terminated.exitCode ?? 0}`;
  const why = [waiting?.reason, waiting?.message].filter(Boolean).join(': ');
  return `The container is waiting to start${why && ` (${why})`}`;
}
