/** The type declarations of `trimast/testcontainers`. */
import { AbstractStartedContainer, GenericContainer } from 'testcontainers';

/**
 * A whole cluster in one container. By default, the container is privileged, and the cluster has three masters and one
 * worker.
 */
export declare class TrimastContainer extends GenericContainer {
  /** `image` names an image built by `trimast package --format image`, such as `trimast:0.3.0`. */
  constructor(image: string);
  withMasters(count: number): this;
  withWorkers(count: number): this;
  /** Pods are reported as running, but no containers start. Needs no privileges. */
  withSimulatedNodes(): this;
  /** Runs the container unprivileged. Real pods then need `withAddedCapabilities` and `withSecurityOpt`. */
  withoutPrivilegedMode(): this;
  /** Passes additional options to `trimast up`. */
  withUpOptions(...options: string[]): this;
  /** Resolves when all nodes are Ready. */
  start(): Promise<StartedTrimastContainer>;
}

export declare class StartedTrimastContainer extends AbstractStartedContainer {
  /** The text of an administrator's kubeconfig. Its server fails over between the masters. */
  getKubeConfig(): string;
  /** Runs `trimast` with these arguments in the container. Resolves to its standard output, and rejects if it fails. */
  trimast(...args: string[]): Promise<string>;
  /** Resolves to the leader's name, or to undefined if there is no leader, such as during an election. */
  getLeader(): Promise<string | undefined>;
  /** Sends SIGKILL to the leader, and resolves to its name. That master stays down until `startMaster` is called. */
  killLeader(): Promise<string>;
  startMaster(name: string): Promise<void>;
}
