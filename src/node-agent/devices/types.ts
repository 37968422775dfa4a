/** The interface between pod workers and the node's devices, whether a device plugin or a DRA driver provides them. */
import type { Container, ResourceStatus } from '../../api/generated/types/core-v1.ts';
import type { Resources } from '../../api/meta/pod-resources.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { WantedPod } from '../pod/types.ts';
import type { Device, Mount } from '../runtime/runtime.ts';
import type { NodeApi } from '../session/node-api.ts';
import type { KubeletFolder } from '../volumes/kubelet-folder.ts';

/** The additions to a container's configuration that let it use its devices. */
export interface ContainerEdits {
  readonly env: Readonly<Record<string, string>>;
  readonly mounts: readonly Mount[];
  readonly devices: readonly (Device & { readonly permissions: string })[];
  readonly annotations: Readonly<Record<string, string>>;
  /** Fully qualified CDI names, such as `vendor.com/gpu=0`. */
  readonly cdiDevices: readonly string[];
}

/** Thrown when a pod's devices cannot be allocated or prepared yet. The pod worker retries. */
export class DeviceError extends Error {
  override readonly name = 'DeviceError';
  /** The reason of the pod's event. */
  readonly reason: 'FailedAllocateDevices' | 'FailedPrepareDynamicResources';

  constructor(reason: DeviceError['reason'], cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause));
    this.reason = reason;
  }
}

/**
 * Gives pods their devices and takes them back. The calls for one pod must not overlap. Each is safe to repeat, and
 * does nothing for a pod without devices.
 */
export interface PodDevices {
  /** Call before each sandbox is created, when no container of the pod runs. @throws DeviceError */
  prepare(pod: WantedPod): Promise<void>;
  /** Call before each container is created. @throws Error when the container would run without a device */
  editsFor(pod: WantedPod, container: Container): Promise<ContainerEdits | undefined>;
  /**
   * Call when no container of the pod runs or will run again. @throws Error when a DRA driver is not connected, or
   * fails to release the pod's devices
   */
  release(podUid: string): Promise<void>;
  /** Whether the pod holds devices. It holds them until {@link release} has succeeded. */
  holds(podUid: string): boolean;
  /** The UIDs of all pods that hold devices. */
  holders(): string[];
  /** Returns the container's `allocatedResourcesStatus`. */
  healthOf(pod: WantedPod, container: Container): ResourceStatus[];
  /** For admission: the number of devices that are healthy or in use, for each resource whose plugin is connected. */
  usable(): Resources;
}

/** The resources of device plugins, as the Node's status lists them. */
export interface DeviceAmounts {
  readonly capacity: Readonly<Record<string, string>>;
  readonly allocatable: Readonly<Record<string, string>>;
}

/** The CPUs that the static CPU policy assigns to containers exclusively. */
export interface ExclusiveCpus {
  ofContainer(podUid: string, container: string): readonly number[];
  allocatable(): readonly number[];
}

/** The parts of the running node that the device code uses. */
export interface NodeAccess {
  readonly api: NodeApi;
  /** The pods that are admitted and have not finished. */
  readonly activePods: () => WantedPod[];
  readonly exclusiveCpus?: ExclusiveCpus | undefined;
  /**
   * Called when a plugin or driver connects or disconnects, the list or health of devices changes, or devices are
   * released.
   */
  readonly onChange: () => void;
}

export interface ManagerOptions extends Pick<NodeAccess, 'api' | 'activePods' | 'onChange'> {
  readonly nodeName: string;
  readonly folder: KubeletFolder;
  /** The path of the checkpoint file. */
  readonly file: string;
  readonly clock: Clock;
  readonly logger: Logger;
}
