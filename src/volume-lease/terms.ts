/**
 * The lease protocol that moves volumes off a lost node automatically, without ever mounting one in two places.
 *
 *     agent ── heartbeat: lease request, sent at S ──► any master
 *           ◄── granted until S + leaseMs ──────────── after a linearizable read that shows no revocation
 *
 *     leader, node silent:  revoke ──► wait leaseMs + marginMs ──► free: delete pods, detach ──► open, in a new epoch
 *
 * - A master grants on a state at least as new as the heartbeat. So every granted request was sent before the
 *   revocation committed. The agent counts from the send time, and the leader from when it sees the commit, so every
 *   such lease has expired when the leader's wait ends.
 * - Each revocation starts a new epoch. An agent reports the epoch under which it holds volumes, and gets no lease in
 *   another epoch until it has released them.
 * - Only pods with {@link leasedCondition} are taken over. An agent that supports leases sets it, and then enforces the
 *   lease for the pod's lifetime. Other pods are not known to release their volumes, so those volumes stay.
 * - All of the leader's writes are fenced by its term.
 */

/**
 * How long a node may use its volumes after sending a heartbeat whose lease request is granted. Masters and agents of
 * all versions rely on this value.
 */
export const leaseMs = 20_000;
/**
 * The leader's additional wait, which allows for clock drift and for the kernel to kill the pods and unmount their
 * volumes.
 */
export const marginMs = 8_000;
/** An agent starts stopping pods this long before its lease expires, so that they can exit gracefully. */
export const stopEarlyMs = 5_000;
/** The watchdog kills the remaining leased pods this long before the lease expires, even if the agent is stalled. */
export const killEarlyMs = 1_000;

/**
 * An annotation of a StorageClass and of the volumes provisioned from it. Its value, `move` or `stay`, says whether a
 * volume is taken from a lost node automatically.
 */
export const nodeLossAnnotation = 'trimast.io/when-node-is-lost';

/** A pod condition meaning that the node stops the pod before its lease expires. */
export const leasedCondition = 'trimast.io/VolumesLeased';

interface Annotated {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> | undefined } | undefined;
}

export function leavesLostNode({ metadata }: Annotated): boolean {
  return metadata?.annotations?.[nodeLossAnnotation] === 'move';
}

/**
 * Returns the annotations that a volume inherits from its class.
 *
 * @throws Error if the value is unknown
 */
export function nodeLossOf(storageClass: Annotated): Readonly<Record<string, string>> {
  const word = storageClass.metadata?.annotations?.[nodeLossAnnotation];
  if (word === undefined) return {};
  if (word !== 'move' && word !== 'stay')
    throw new Error(
      `the annotation ${nodeLossAnnotation} of the StorageClass is "${word}", but it must be "move" or "stay"`,
    );
  return { [nodeLossAnnotation]: word };
}

interface WithConditions {
  readonly status?:
    | { readonly conditions?: readonly { readonly type: string; readonly status: string }[] | undefined }
    | undefined;
}

export function isLeased({ status }: WithConditions): boolean {
  return status?.conditions?.some((one) => one.type === leasedCondition && one.status === 'True') === true;
}
