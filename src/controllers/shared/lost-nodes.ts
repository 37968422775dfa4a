/** Decides whether a node can still run its pods and hold their volumes, in particular once its Node is deleted. */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { evictOldest } from '../../lib/cache/evict-oldest.ts';
import type { Clock } from '../../lib/clock.ts';
import { isDeleting } from './owners.ts';
import { isFinished } from './pods.ts';

/** How long the deletion of a lost Node is remembered. Its pods and attachments are normally removed within seconds. */
const rememberedMs = 600_000;
const maxRemembered = 5_000;

/**
 * The Nodes that this leader saw deleted while they were lost. An entry only skips the wait for the node's agent, so
 * forgetting it is safe.
 */
export class DeletedLostNodes {
  readonly #clock: Clock;
  /** By node name: the monotonic time of the deletion. */
  readonly #deletedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a change of a Node. Any change other than the deletion of a lost Node clears its name. */
  observe(node: Node, isGone: boolean): void {
    const name = node.metadata!.name!;
    this.#deletedMs.delete(name);
    if (isGone && wasLost(node)) this.#deletedMs.set(name, this.#clock.monotonicMs());
    evictOldest(this.#deletedMs, maxRemembered);
  }

  has(name: string): boolean {
    const deletedMs = this.#deletedMs.get(name);
    return deletedMs !== undefined && this.#clock.monotonicMs() - deletedMs < rememberedMs;
  }
}

/**
 * Whether the node is not Ready and has the out-of-service taint, with which an operator confirms that it is off. Its
 * pods then count as stopped, and other pods may take their names and volumes. Pods on a merely silent node stay until
 * it returns or its Node is deleted.
 */
export function isOutOfService({ spec, status }: Node): boolean {
  const isReady = status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True');
  return !isReady && spec?.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') === true;
}

/** Whether the node was lost or out of service, so that deleting its Node declares that the machine is off. */
export function wasLost(node: Node): boolean {
  const isSilent = node.status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'Unknown');
  return isSilent === true || isOutOfService(node);
}

/**
 * Whether the pod is finished and still waits for its agent to confirm the deletion. The agent reports the final phase
 * when the containers exit, and confirms the deletion, with a grace period of 0, only after it has unmounted the pod's
 * volumes.
 */
export function isBeingCleanedUp(pod: Pod): boolean {
  return isFinished(pod) && isDeleting(pod) && pod.metadata?.deletionGracePeriodSeconds !== 0;
}
