/**
 * The master side of agent sessions: it sends assignments and network state, and receives statuses and heartbeats. It
 * works the same on leaders and followers, and reaches the cluster's objects through the clients and callbacks in
 * `DispatcherOptions`.
 */

import type { Server } from '@grpc/grpc-js';
import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import type { ObjectKey } from '../client/types.ts';
import { lastSeenAnywhere } from './liveness.ts';
import type { DispatcherOptions } from './options.ts';
import { createParts, startParts } from './parts.ts';
import { addServices } from './services.ts';

export { createLastSeenPeer, type LastSeenPeer } from './last-seen-peer.ts';
export { heartbeatIntervalMs } from './limits.ts';
export type { DispatcherOptions, MasterAddresses } from './options.ts';
export type { PodToken, PodTokenRequest } from './pod-token.ts';

export interface Dispatcher {
  /**
   * Adds the dispatcher's gRPC services to the server, whose credentials must require certificates of the cluster's CA.
   */
  addTo(server: Server): void;
  /**
   * Returns, for each node in order, the milliseconds since any reachable master last heard it, or -1 for never. The
   * extra length of a longer heartbeat interval that the node announced is not counted. The other masters are queried
   * only about nodes that this master has not heard recently.
   */
  lastSeen(nodes: readonly string[]): Promise<number[]>;
  /** Returns the nodes that have a session with this master. */
  connectedNodes(): string[];
  /** Returns all pods in this master's cache. The objects are shared, so the caller must not modify them. */
  pods(): readonly Pod[];
  /** Returns one cached pod, which the caller must not modify. */
  pod(key: ObjectKey): Pod | undefined;
  /** Returns one cached node, which the caller must not modify. */
  node(name: string): Node | undefined;
  /** Resolves to true once {@link pods} is complete, or to false if the dispatcher is closed first. */
  podsListed(): Promise<boolean>;
  /**
   * Returns the nodes that most of the neighbors watching them cannot reach, or that report their own link as down,
   * even if this master can reach them.
   */
  cutOff(): ReadonlySet<string>;
  /**
   * Closes the agents' network streams, so that they reopen them. The default reason is that they must receive new
   * `bgp` and `encryption` options.
   */
  renewNetworkStreams(reason?: string): void;
  /** Ends every session and network stream, and stops the dispatcher. The agents then try another master. */
  close(): void;
}

export function createDispatcher(options: DispatcherOptions): Dispatcher {
  const abort = new AbortController();
  const parts = createParts(options, abort.signal);
  startParts(parts);
  const { source, streams } = parts;
  return {
    addTo: (server) => addServices(server, parts),
    lastSeen: (nodes) => lastSeenAnywhere(parts, nodes),
    connectedNodes: () => streams.connectedNodes(),
    pods: () => source.pods(),
    pod: ({ namespace = '', name }) => source.pod(namespace, name),
    node: (name) => source.node(name),
    podsListed: () => source.podsListed,
    cutOff: () => parts.suspicions.cutOff,
    renewNetworkStreams: (reason = 'the network settings have changed') => streams.closeNetworkStreams(reason),
    close() {
      streams.closeAll('this master is shutting down');
      abort.abort();
    },
  };
}
