/**
 * The interface through which the streaming server (logs, exec, attach, port-forward) looks up pods. Results are
 * snapshots of the agent's memory, so a container may exit before a result is used.
 */

export type LookupState = 'waiting' | 'running' | 'terminated';

export interface ContainerTarget {
  readonly podUid: string;
  readonly container: string;
  readonly kind: 'init' | 'regular' | 'ephemeral';
  readonly state: LookupState;
  /**
   * The waiting reason in the container's reported status, such as `ContainerCreating`. With `CrashLoopBackOff`,
   * `state` can be `terminated`, because it describes the newest attempt.
   */
  readonly waitingReason?: string;
  /** The runtime's ID of the newest container attempt, without `containerd://`. Unset if none was created yet. */
  readonly containerId?: string;
  /** Absolute path of the log of the newest attempt, in the CRI format. Unset while none was created. */
  readonly logPath?: string;
  /** The log path of the previous attempt, if the runtime still has that container (`logs --previous`). */
  readonly previousLogPath?: string;
  /** `tty`, `stdin` and `stdinOnce` are copied from the container's spec. */
  readonly tty: boolean;
  readonly stdin: boolean;
  readonly stdinOnce: boolean;
}

export interface PodTarget {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly hostNetwork: boolean;
  /**
   * The sandbox's id, which is also the id of its task in containerd's `k8s.io` namespace. Unset while there is none.
   */
  readonly sandboxId?: string;
  readonly podIp?: string;
  /** In the order of the spec: regular containers, then init and ephemeral ones. */
  readonly containers: readonly ContainerTarget[];
  /**
   * The container that `kubectl logs` and `exec` use without `-c`: the one in the
   * kubectl.kubernetes.io/default-container annotation, or the first.
   */
  readonly defaultContainer: string;
}

export interface PodLookup {
  /** True for a hollow node. Its pods have no processes, so streaming requests fail with an explanation. */
  readonly hollow: boolean;
  findPod(namespace: string, name: string): PodTarget | undefined;
  /** Without `container`, looks up the pod's default container. */
  findContainer(namespace: string, pod: string, container?: string): ContainerTarget | undefined;
  /** Calls `onChange` whenever the pod's containers change (for `logs -f`). Returns a function that unsubscribes. */
  subscribe(podUid: string, onChange: () => void): () => void;
}
