/**
 * Delays the start of cached pods that must not run twice. While a node was off, it may have been deleted or declared
 * out of service, and its pods replaced on other nodes. Only a master knows whether that has happened. The gate opens
 * permanently when a master confirms the node's assignments. It also opens after {@link MASTER_WAIT_MS}, so that a node
 * that cannot reach a master still runs its pods, unless a master has refused the node or its certificate.
 */
import { claimNames } from '../../api/meta/pod-claims.ts';
import { localNodeOf } from '../../api/volume-binding/inventory.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { isStatic } from '../static-pods/annotations.ts';
import type { PodObjects } from './env.ts';
import type { WantedPod } from './types.ts';

/** Long enough for the session to time out on two dead masters and reach the third. */
export const MASTER_WAIT_MS = 30_000;
/** A pod keeps this label when it is orphaned, and a StatefulSet may then adopt it. */
const STATEFUL_POD_LABEL = 'statefulset.kubernetes.io/pod-name';

/** Whether a replacement on another node could have this pod's identity or write to its storage. */
export function isExclusive(pod: WantedPod, objects: Pick<PodObjects, 'volumeOfClaim'>): boolean {
  if (isStatic(pod)) return false;
  const { labels, ownerReferences = [] } = pod.metadata;
  if (labels?.[STATEFUL_POD_LABEL] !== undefined || ownerReferences.some(({ kind }) => kind === 'StatefulSet'))
    return true;
  if (pod.spec.volumes?.some(({ iscsi, nfs }) => iscsi ?? nfs)) return true;
  return claimNames(pod).some((claim) => {
    const volume = objects.volumeOfClaim?.(claim);
    return !volume || !(volume.spec?.local ?? volume.spec?.hostPath ?? localNodeOf(volume));
  });
}

export interface StartGateOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  objects(namespace: string): PodObjects;
  /** Called for each waiting pod when it may start. */
  wake(podUid: string): void;
}

export class StartGate {
  readonly #options: StartGateOptions;
  /** The UIDs of the pods that wait. */
  readonly #waiting = new Set<string>();
  #state: 'waiting' | 'timed-out' | 'certificate-refused' | 'refused' | 'confirmed' = 'waiting';
  #cancelTimer: (() => void) | undefined;

  constructor(options: StartGateOptions) {
    this.#options = options;
  }

  /** Starts the timeout. Call it when the session begins to connect. */
  start(): void {
    const { clock, logger } = this.#options;
    this.#cancelTimer = clock.setTimer(MASTER_WAIT_MS, () => {
      if (this.#waiting.size > 0)
        logger.warn(
          { pods: this.#waiting.size, waitedMs: MASTER_WAIT_MS },
          'no master has confirmed the cached pods: starting them, although they may have been replaced on other nodes',
        );
      this.#open('timed-out');
    });
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /**
   * Opens the gate permanently. Call it after the workers have received the complete assignments, so that a removed pod
   * does not start.
   */
  confirm(): void {
    this.stop();
    this.#open('confirmed');
  }

  /**
   * Called when a master rejects the node's credential. Unless {@link confirm} was already called, the gate is then
   * closed until it is.
   */
  refuse(reason: string): void {
    if (this.#state === 'confirmed' || this.#state === 'refused') return;
    this.stop();
    this.#state = 'refused';
    this.#options.logger.warn(
      { reason },
      'a master has refused this node: cached pods that belong to StatefulSets or use shared storage will not start. ' +
        "Renew the node's certificate, or join the node again",
    );
  }

  /**
   * Called when a master refuses the node's certificate in TLS. A removed node cannot renew its certificate, so it may
   * be refused only in this way. Unless a master has already confirmed or refused the node, the gate is then closed
   * until {@link confirm}, or until the timeout that {@link acceptCertificate} restarts.
   */
  refuseCertificate(reason: string): void {
    if (this.#state !== 'waiting' && this.#state !== 'timed-out') return;
    this.stop();
    this.#state = 'certificate-refused';
    this.#options.logger.warn(
      { reason },
      "a master has refused this node's certificate: cached pods that belong to StatefulSets or use shared storage " +
        'will not start until a master accepts it. Check the clocks, renew the certificate, or join the node again',
    );
  }

  /** Called when a master accepts the certificate in TLS. After a refusal in TLS, it restarts the timeout. */
  acceptCertificate(): void {
    if (this.#state !== 'certificate-refused') return;
    this.#state = 'waiting';
    this.start();
  }

  /** Whether the pod, which has no running sandbox, must wait. If so, it is woken when the gate opens. */
  holds(pod: WantedPod): boolean {
    if (this.#state === 'confirmed' || this.#state === 'timed-out') return false;
    const { namespace, name, uid } = pod.metadata;
    if (!isExclusive(pod, this.#options.objects(namespace))) return false;
    if (!this.#waiting.has(uid))
      this.#options.logger.info(
        { pod: `${namespace}/${name}`, uid },
        'not starting the pod until a master confirms that the pod has not been replaced on another node',
      );
    this.#waiting.add(uid);
    return true;
  }

  #open(state: 'timed-out' | 'confirmed'): void {
    this.#state = state;
    for (const uid of this.#waiting) this.#options.wake(uid);
    this.#waiting.clear();
  }
}
