/**
 * Writes the status that a node's agent reports, and restores it when necessary.
 *
 * When no master has heard from a node for too long, the node lifecycle controller sets its conditions to Unknown. An
 * agent that was merely paused, or whose report was overwritten by that write, does not notice and has nothing new to
 * report. The master that holds its session therefore rewrites the last report when the Node is marked lost, or in any
 * other case in which `needsRestore` holds. It never does so while the node is silent, because Unknown is then correct
 * and the stream may be half-open.
 */
import type { Node, NodeStatus } from '../api/generated/types/core-v1.ts';
import { sessionOf } from '../api/kinds/node/reporting-session.ts';
import { ApiError, isReason } from '../api/status.ts';
import type { ApiClient } from '../client/types.ts';
import type { AssignmentSource } from './assignment-source.ts';
import { isRegistered, needsRestore, registerNode, reportNodeStatus, restoreNodeStatus } from './node-registration.ts';
import type { RetryOptions } from './retry.ts';
import { SessionFence } from './session-fence.ts';
import { isJudgedLost } from './status-merge.ts';

export interface NodeStatusKeeperOptions extends RetryOptions {
  /** A client that writes with the node's identity. */
  readonly client: ApiClient;
  readonly source: Pick<AssignmentSource, 'node'>;
  readonly nodeName: string;
  /** Whether this master has heard from the node recently. */
  isHeard(): boolean;
}

export class NodeStatusKeeper {
  readonly #options: NodeStatusKeeperOptions;
  readonly #fence = new SessionFence();
  /** The agent's last reported status. Undefined until the node is registered. */
  #reported: NodeStatus | undefined;
  #restoring = false;
  #isAskedAgain = false;

  constructor(options: NodeStatusKeeperOptions) {
    this.#options = options;
  }

  /**
   * Creates or updates the Node from the agent's Hello.
   *
   * @throws ApiError for a permanent failure
   */
  async register(hello: Node): Promise<void> {
    const { client, nodeName, source } = this.#options;
    // Skip the write if the cached Node already matches. If the cache is stale, the outstanding watch event triggers
    // `check` later. A Node that names a session is read anyway, because a stale ID would end this session.
    const cached = source.node(nodeName);
    if (cached && isRegistered(cached, hello) && sessionOf(cached) === undefined) this.#fence.inherit(cached);
    else await registerNode(client, nodeName, hello, this.#options, this.#fence);
    this.#reported = hello.status;
    // The node may have been marked lost during registration, when there was no report to restore yet.
    this.check();
  }

  /**
   * Writes a reported status, and remembers it for later restores.
   *
   * @throws ApiError for a permanent failure, with reason `Gone` if the Node was deleted
   * @throws DispatchError if another session has listed volumes since this one began
   */
  async report(status: NodeStatus): Promise<void> {
    const { client, nodeName } = this.#options;
    this.#reported = status;
    try {
      await reportNodeStatus(client, nodeName, status, this.#options, this.#fence);
    } catch (error) {
      if (!isReason(error, 'NotFound')) throw error;
      // Agents log a warning for every refusal except NotFound, which is routine for pods.
      throw new ApiError('Gone', `the Node "${nodeName}" was deleted: restart the agent to register it again`);
    }
  }

  /**
   * Restores the status if necessary. Call it whenever the Node changes or the node is heard from after a silence.
   * Never rejects.
   */
  check(): void {
    if (this.#restoring) this.#isAskedAgain = true;
    else void this.#restore();
  }

  async #restore(): Promise<void> {
    const { client, nodeName, logger } = this.#options;
    this.#restoring = true;
    do {
      this.#isAskedAgain = false;
      if (!this.#isDue()) continue;
      try {
        const hasWritten = await restoreNodeStatus(client, nodeName, () => this.#due(), this.#options);
        if (hasWritten) logger.info({ node: nodeName }, 'node status restored from its last report');
      } catch (error) {
        if (!this.#options.signal.aborted)
          logger.warn({ node: nodeName, err: error }, "could not restore a node's status from its last report");
      }
    } while (this.#isAskedAgain);
    this.#restoring = false;
  }

  #isDue(): boolean {
    const { source, nodeName } = this.#options;
    const due = this.#due();
    return due !== undefined && needsRestore(source.node(nodeName)?.status, due);
  }

  /** Returns the status that may be restored now, if any. */
  #due(): NodeStatus | undefined {
    const { isHeard, signal } = this.#options;
    return !signal.aborted && isHeard() && !isJudgedLost(this.#reported) ? this.#reported : undefined;
  }
}
