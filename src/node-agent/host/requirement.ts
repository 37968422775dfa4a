/** The contract between the things that a node needs of its host and the keeper that reconciles them. */
import type { WantedPod } from '../pod/types.ts';

export interface HostProblem {
  /** The reason of the Node's condition, such as `ForwardingDisabled`. */
  readonly reason: string;
  /** Says what is wrong and what to do. */
  readonly message: string;
  /** Whether it is certain that no pod can start on this node. */
  readonly blocksAllPods?: boolean;
}

export interface Requirement {
  /** For the log. */
  readonly name: string;
  readonly intervalMs: number;
  /** Whether a change of a pod triggers a reconciliation as well. */
  readonly followsPods?: boolean;
  /**
   * Repairs what it can, and returns what is still wrong. On a healthy node, it starts no program and writes nothing.
   * Calls never overlap. @throws Error if the state is unknown, which keeps the previous result
   */
  reconcile(): Promise<HostProblem | undefined> | HostProblem | undefined;
}

/** What a pod's worker knows about the pod's sandbox. */
export interface SandboxState {
  readonly pod: WantedPod;
  /** False until the worker has looked at the runtime. */
  readonly isObserved: boolean;
  readonly isRunning: boolean;
  /** How many sandboxes the pod had before its newest. */
  readonly attempt?: number | undefined;
  /** Empty unless the sandbox runs with a network of its own. */
  readonly ips: readonly string[];
  /** Set while the pod waits for a sandbox and the last attempt to create one has failed. */
  readonly failure?: { readonly message: string; readonly failures: number } | undefined;
}
