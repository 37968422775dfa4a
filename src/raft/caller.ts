/**
 * Who may speak to this member. An id alone proves nothing: the same machine may have been started twice, or have come back with an empty disk.
 * A member is its id at the address and with the disk that the configuration knows. Pure; the simulator goes by it too.
 */
import type { PeerSet } from './node.ts';
import type { RaftPeer } from './types.ts';

export type CallerVerdict =
  /** A member, or one that may know a newer configuration than ours: it is heard, and answered where it says it is. */
  | 'heard'
  /** It is in no configuration any more. */
  | 'removed'
  /** The member has been taken in anew since: this is the disk from before, or a copy of it. */
  | 'replaced'
  /** The member is at another address. This is a copy of it, or it has moved and has to say so first. */
  | 'elsewhere';

export interface Caller extends RaftPeer {
  /** Of the newest configuration that it knew as committed when it called; 0: none, it has come to join. */
  readonly configurationIndex: number;
  /** By its own configuration it is at another address than it is. */
  readonly displaced?: boolean | undefined;
  /** The IP address that its connection comes from. */
  readonly from?: string | undefined;
  /** Of its certificate. */
  readonly commonName?: string | undefined;
}

/** `since`: our own configuration index when the caller's stream began. */
export function judgeCaller(known: PeerSet, caller: Caller, since = known.configurationIndex): CallerVerdict {
  const { peers, configurationIndex: ours } = known;
  const peer = peers.find(({ id }) => id === caller.id);
  const { configurationIndex: theirs } = caller;
  // Of two that do not agree, the one with the newer configuration is right.
  if (!peer) return theirs === 0 || theirs >= ours ? 'heard' : 'removed';
  const isNewer = theirs === 0 ? ours <= since : theirs > ours;
  // One of an earlier version says nothing of its disk.
  if (peer.disk !== undefined && caller.disk && peer.disk !== caller.disk) return isNewer ? 'heard' : 'replaced';
  if (peer.address === caller.address || isThere(peer.address, caller)) return 'heard';
  return isNewer && !caller.displaced ? 'heard' : 'elsewhere';
}

/** It calls from the machine and has the port that we know, and only names the place otherwise: by a host name, where it was an IP address before. */
function isThere(known: string, { address, from }: Caller): boolean {
  const [host, port] = splitPlace(known);
  return from !== undefined && host === from && port === splitPlace(address)[1];
}

function splitPlace(address: string): readonly [host: string, port: string] {
  const colon = address.lastIndexOf(':');
  return [address.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), address.slice(colon + 1)];
}
