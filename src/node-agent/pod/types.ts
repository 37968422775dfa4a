/**
 * The state that a pod's worker uses: the desired pod, its state in the runtime, and what the worker remembers between
 * steps.
 */
import type { Container, Pod, ResourceRequirements } from '../../api/generated/types/core-v1.ts';
import type { RuntimeContainer, Sandbox } from '../runtime/runtime.ts';

/** A pod that the node should run, from a master or a static manifest. It always has these fields. */
export interface WantedPod extends Pod {
  readonly metadata: NonNullable<Pod['metadata']> & {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
  };
  readonly spec: NonNullable<Pod['spec']>;
}

export type ImageState =
  | { readonly state: 'present'; readonly id: string; readonly user?: number; readonly username?: string }
  | { readonly state: 'pulling' }
  | {
      readonly state: 'failed';
      readonly reason: string;
      readonly message: string;
      readonly failures: number;
      readonly retryAtMs: number;
    };

/** A failed step that is retried at `retryAtMs`. */
export interface Failure {
  readonly reason: string;
  readonly message: string;
  readonly failures: number;
  readonly retryAtMs: number;
}

/** The combined result of the probes of one running container. */
export interface ProbeVerdict {
  /** True if the startup probe has succeeded, or there is none. */
  readonly started: boolean;
  /** True if the readiness probe is passing, or there is none. */
  readonly ready: boolean;
  /**
   * The message for the restart, set when the liveness or startup probe has reached its failure threshold. The
   * container must then be stopped.
   */
  readonly unhealthy?: string;
  /** The failed probe's own termination grace period. If absent, the pod's applies. */
  readonly graceS?: number;
}

/** Why the pod has to stop. */
export type Ending =
  /** The pod was deleted or is no longer assigned to this node. Stop it and remove everything. */
  | { readonly kind: 'gone'; readonly deadlineMs: number }
  /**
   * The pod has terminated as a whole, for example because it was evicted or exceeded its deadline. Stop it, and keep
   * its containers until it is deleted.
   */
  | {
      readonly kind: 'over';
      readonly phase: string;
      readonly reason: string;
      readonly message: string;
      readonly deadlineMs: number;
      /** The node evicted the pod, so the failure is not the pod's own. */
      readonly disrupted?: boolean;
    }
  /**
   * The node has no lease on the pod's volumes. Stop the pod and release the volumes. The pod starts again when the
   * node regains the lease.
   */
  | { readonly kind: 'no-lease'; readonly message: string; readonly deadlineMs: number };

/** The state of a pod's unfinished resize. */
export interface ResizeState {
  /** Why the node has not granted the resize. */
  readonly pending?: { readonly reason: 'Infeasible' | 'Deferred'; readonly message: string } | undefined;
  /** The resize was granted, but applying it failed. */
  readonly failure?: Failure | undefined;
}

export interface ObservedPod {
  /** Newest first. */
  readonly sandboxes: readonly Sandbox[];
  readonly containers: readonly RuntimeContainer[];
  /** The IPs of the newest sandbox, or the node's with `hostNetwork`. Empty unless that sandbox is ready. */
  readonly ips: readonly string[];
  /** `waiting` means that an image volume is being pulled. */
  readonly volumes: { readonly state: 'unknown' | 'waiting' | 'ready' } | ({ readonly state: 'failed' } & Failure);
  readonly sandboxFailure: Failure | undefined;
  /** The image states, by container name, or by `volume/NAME` for an image volume. */
  readonly images: ReadonlyMap<string, ImageState>;
  /** The failures to create or start a container, by container name. */
  readonly startFailures: ReadonlyMap<string, Failure>;
  /** The probe results, by container ID. */
  readonly probes: ReadonlyMap<string, ProbeVerdict>;
  /** The containers that are being stopped, by ID. Each is killed at its deadline. */
  readonly stopping: ReadonlyMap<string, { readonly deadlineMs: number }>;
  /** The IDs of the containers whose postStart hook is still running. */
  readonly starting: ReadonlySet<string>;
  /**
   * The actual CPU and memory by container ID, and the pod's own under `POD_LEVEL`. An unlisted container is assumed to
   * have its allocation.
   */
  readonly resources: ReadonlyMap<string, ResourceRequirements>;
  readonly resize: ResizeState;
  /** The termination messages, by container ID. */
  readonly terminationMessages: ReadonlyMap<string, string>;
}

export const annotationKeys = {
  restartCount: 'io.kubernetes.container.restartCount',
  hash: 'io.kubernetes.container.hash',
  terminationMessagePath: 'io.kubernetes.container.terminationMessagePath',
  /** The number of consecutive restarts without a long run. It determines the next back-off. */
  backOffStreak: 'dev.trimast.container.backOffStreak',
  kind: 'dev.trimast.container.kind',
  /** How many times all containers of the pod had been restarted together; see `restart-all.ts`. Default 0. */
  round: 'dev.trimast.container.round',
  /** How to stop the container without its pod's spec; see `shutdown/stop-terms.ts`. */
  stopTerms: 'dev.trimast.container.stopTerms',
} as const;

/** Whether an init container is a sidecar, which keeps running alongside the regular containers. */
export function isSidecar(container: Container): boolean {
  return container.restartPolicy === 'Always';
}

/** A container of any kind. Only ephemeral containers have `targetContainerName`. */
export type AnyContainer = Container & { readonly targetContainerName?: string | undefined };

/** Every container of a pod's spec, ephemeral ones included. */
export function allContainers({ spec }: WantedPod): AnyContainer[] {
  return [...(spec.initContainers ?? []), ...spec.containers, ...ephemeralContainers(spec)];
}

export function ephemeralContainers(spec: WantedPod['spec']): AnyContainer[] {
  return (spec.ephemeralContainers ?? []) as AnyContainer[];
}

/**
 * Returns the container of this name with the highest attempt number. With `sandboxId`, only containers in that sandbox
 * count.
 */
export function newestOf(
  containers: readonly RuntimeContainer[],
  name: string,
  sandboxId?: string,
): RuntimeContainer | undefined {
  let newest: RuntimeContainer | undefined;
  for (const container of containers) {
    if (container.name !== name || (sandboxId !== undefined && container.sandboxId !== sandboxId)) continue;
    if (!newest || container.attempt > newest.attempt) newest = container;
  }
  return newest;
}

export function isRunning(container: RuntimeContainer | undefined): boolean {
  return container?.state === 'running';
}

export function hasEnded(container: RuntimeContainer): boolean {
  return container.state === 'exited';
}
