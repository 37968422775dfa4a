/**
 * The cluster's record of a node's lease, stored in an annotation of the Node. Only the leader writes it. Pure.
 *
 *     open ── node is silent ──► revoked ── all leases expired ──► free ── pods and attachments deleted ──► open
 */

export const recordAnnotation = 'trimast.io/volume-lease';

export interface LeaseRecord {
  /** Changes with every revocation, and is never reused. */
  readonly epoch: string;
  readonly state: 'open' | 'revoked' | 'free';
  /** In `revoked`: when the volumes will be free. For display only. */
  readonly until?: string;
  /** In `free`: the PersistentVolumes that the node certainly no longer has mounted. */
  readonly volumes?: readonly string[];
}

interface NodeLike {
  readonly metadata?:
    | { readonly uid?: string | undefined; readonly annotations?: Readonly<Record<string, string>> | undefined }
    | undefined;
}

export function recordOf({ metadata }: NodeLike): LeaseRecord {
  const text = metadata?.annotations?.[recordAnnotation];
  // The default epoch is the UID, so a recreated Node does not continue the old one's lease.
  if (text === undefined) return { epoch: metadata?.uid ?? '', state: 'open' };
  try {
    const { epoch, state, until, volumes } = JSON.parse(text);
    if (typeof epoch === 'string' && (state === 'open' || state === 'revoked' || state === 'free'))
      return { epoch, state, ...(until && { until }), ...(Array.isArray(volumes) && { volumes }) };
  } catch {
    // Invalid JSON is handled below, like any other unreadable record.
  }
  // An unreadable record counts as revoked: no lease is granted until the leader has completed a full takeover.
  return { epoch: text, state: 'revoked' };
}
