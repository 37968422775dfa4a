/**
 * Decides which peers this member accepts messages from. An ID alone proves nothing: a machine may have been cloned, or
 * may have returned with an empty disk. A caller must match the ID, address and disk in the configuration. The decision
 * is pure, and the simulator uses it too.
 */
import type { PeerSet } from './node.ts';
import type { RaftPeer } from './types.ts';

export type CallerVerdict =
  /**
   * The caller is a member, is joining, or may know a newer configuration. Its messages are accepted, and responses go
   * to the address that it reports.
   */
  | 'heard'
  /** The caller has been removed from the configuration. */
  | 'removed'
  /** The member was re-added with a new disk. The caller has the old disk, or a copy of it. */
  | 'replaced'
  /**
   * The member is configured at another address. The caller is a copy, or has moved and must update its address first.
   */
  | 'elsewhere';

export interface Caller extends RaftPeer {
  /** The index of the newest committed configuration that the caller knew when it connected; 0 for a joining member. */
  readonly configurationIndex: number;
  /** Whether the caller's actual address differs from the one in its own configuration. */
  readonly displaced?: boolean | undefined;
  /** The source IP address of the connection. */
  readonly from?: string | undefined;
  /** The common name in the caller's certificate. */
  readonly commonName?: string | undefined;
}

/** `since` is the local configuration index at the time when the caller's stream was opened. */
export function judgeCaller(known: PeerSet, caller: Caller, since = known.configurationIndex): CallerVerdict {
  const { peers, configurationIndex: ours } = known;
  const peer = peers.find(({ id }) => id === caller.id);
  const { configurationIndex: theirs } = caller;
  // If two members disagree, the newer configuration wins.
  if (!peer) return theirs === 0 || theirs >= ours ? 'heard' : 'removed';
  const isNewer = theirs === 0 ? ours <= since : theirs > ours;
  // Older versions do not report their disk.
  if (peer.disk !== undefined && caller.disk && peer.disk !== caller.disk) return isNewer ? 'heard' : 'replaced';
  if (peer.address === caller.address || isSameEndpoint(peer.address, caller)) return 'heard';
  return isNewer && !caller.displaced ? 'heard' : 'elsewhere';
}

/**
 * Whether the caller connects from the known IP address and reports the known port. It may report a host name in place
 * of that IP address.
 */
function isSameEndpoint(known: string, { address, from }: Caller): boolean {
  const [host, port] = splitAddress(known);
  return from !== undefined && host === from && port === splitAddress(address)[1];
}

function splitAddress(address: string): readonly [host: string, port: string] {
  const colon = address.lastIndexOf(':');
  return [address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), address.slice(colon + 1)];
}
