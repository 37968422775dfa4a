/** Tracks when each node was last heard, by this master or by any other. */

import { status } from '@grpc/grpc-js';
import { DispatchError } from './dispatch-error.ts';
import { neverSeen, youngest } from './last-seen.ts';
import type { LastSeenPeer } from './last-seen-peer.ts';
import { heardWithinMs, maxLastSeenNodes } from './limits.ts';
import type { DispatcherParts } from './parts.ts';

export function isHeard({ lastSeen }: DispatcherParts, nodeName: string): boolean {
  const ageMs = lastSeen.ageMs(nodeName);
  return ageMs !== neverSeen && ageMs <= heardWithinMs;
}

/** Records a message from the node, and notifies its session if the node had been silent. */
export function markHeard(parts: DispatcherParts, nodeName: string, nextMs?: number): void {
  const wasHeard = isHeard(parts, nodeName);
  parts.lastSeen.touch(nodeName, nextMs);
  if (!wasHeard) parts.streams.sessionOf(nodeName)?.onReturn();
}

/** Serves another master's query from this master's own records. */
export function lastSeenHere({ lastSeen }: DispatcherParts, nodes: readonly string[]): bigint[] {
  if (nodes.length > maxLastSeenNodes)
    throw new DispatchError(
      status.INVALID_ARGUMENT,
      `the request names ${nodes.length} nodes, and the limit is ${maxLastSeenNodes}`,
    );
  return nodes.map((node) => BigInt(lastSeen.ageMs(node)));
}

/** Implements `Dispatcher.lastSeen`. */
export async function lastSeenAnywhere(parts: DispatcherParts, nodes: readonly string[]): Promise<number[]> {
  const { lastSeen } = parts;
  const ages = nodes.map((node) => lastSeen.ageMs(node));
  const silent = nodes.filter((_, i) => ages[i] === neverSeen || ages[i]! > heardWithinMs);
  if (silent.length === 0) return ages;
  const peers = parts.options.peers?.() ?? [];
  const responses = await Promise.all(peers.map((peer) => queryPeer(parts, peer, silent)));
  const seen = new Map(
    silent.map((node, i) => [node, responses.map((response) => response[i] ?? neverSeen).reduce(youngest, neverSeen)]),
  );
  // A heartbeat may have arrived while the other masters were queried, so the local ages are read again.
  return nodes.map((node) => youngest(lastSeen.ageMs(node), seen.get(node) ?? neverSeen));
}

async function queryPeer(parts: DispatcherParts, peer: LastSeenPeer, nodes: readonly string[]): Promise<number[]> {
  try {
    return await peer.lastSeen(nodes, parts.signal);
  } catch (error) {
    parts.options.logger.debug({ peer: peer.name, err: error }, 'could not query a master for node heartbeats');
    return [];
  }
}
