/**
 * The master side of agent sessions: assignments out, statuses in, heartbeats. Works the same on every master, leading or not, and sees
 * the cluster only through `ApiClient`s.
 */

import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  type Server,
  type ServerDuplexStream,
  type ServerErrorResponse,
  type ServerUnaryCall,
  status,
} from '@grpc/grpc-js';
import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import type { UserInfo } from '../apiserver/types.ts';
import type { ApiClient, ObjectKey } from '../client/types.ts';
import {
  DispatcherService,
  type HeartbeatRequest,
  type HeartbeatResponseSchema,
  type VolumeLeaseAsk,
} from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { NetworkService } from '../gen/trimast/network/v1/network_pb.ts';
import { Throttle } from '../lib/async/throttle.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import type { RevocationSource } from '../lib/cluster-protocol/revoked-identity.ts';
import { addService, peerSubject } from '../lib/grpc/service.ts';
import type { Logger } from '../lib/logger.ts';
import { neighbourOf } from '../network/neighbours.ts';
import { AssignmentSource, type FindObject } from './assignment-source.ts';
import { CatchUp } from './catch-up.ts';
import { ContentIndex } from './content/content-index.ts';
import { ImageReports } from './content/image-reports.ts';
import { findContent, takeReport } from './content/messages.ts';
import { DispatchError, toServiceError } from './dispatch-error.ts';
import { nodeUser, requireMaster, requireNode } from './identity.ts';
import { watchIsolation } from './isolation-watch.ts';
import { LastSeen, neverSeen, youngest } from './last-seen.ts';
import type { LastSeenPeer } from './last-seen-peer.ts';
import { LeaseRenewer } from './lease-renewer.ts';
import {
  busyPaceMs,
  heardWithinMs,
  heartbeatIntervalMs,
  maxLastSeenNodes,
  maxSessions,
  overloadSampleMs,
} from './limits.ts';
import { NetworkSource } from './network/network-source.ts';
import { type NetworkCall, NetworkStream } from './network/network-stream.ts';
import { Overload } from './overload.ts';
import { paceFor } from './pace.ts';
import { answerTokenRequest, type PodToken, type PodTokenRequest } from './pod-token.ts';
import { Session } from './session.ts';
import { Suspicions } from './suspicion/suspicions.ts';
import { readLease } from './volume-lease.ts';

export { createLastSeenPeer, type LastSeenPeer } from './last-seen-peer.ts';
export { heartbeatIntervalMs } from './limits.ts';
export type { PodToken, PodTokenRequest };

export interface DispatcherOptions {
  readonly masterName: string;
  /** For what the dispatcher itself reads and for Leases. */
  readonly systemClient: ApiClient;
  readonly find: FindObject;
  /** For writes on behalf of a node. */
  clientFor(user: UserInfo): ApiClient;
  /** Makes a token on behalf of a node. @throws ApiError */
  issueToken(user: UserInfo, request: PodTokenRequest): Promise<PodToken>;
  /** The other masters, asked for whenever they are needed; whoever gives them closes them. */
  readonly peers?: (() => readonly LastSeenPeer[]) | undefined;
  /** The masters' addresses for agents, which are told every change. Absent: they keep to their configuration. */
  readonly masters?: MasterAddresses | undefined;
  /** Agents are told every change. Absent: they keep what they know. */
  readonly revocations?: RevocationSource | undefined;
  /** Whether this master has better things to do than to write events; default no. */
  readonly isBusy?: (() => boolean) | undefined;
  /** After this silence a node is NotReady. It bounds the heartbeat interval of a large cluster. Absent: that never grows. */
  readonly nodeGraceMs?: number | undefined;
  /** Told to every agent: `network.bgp` of the configuration as JSON; default none. */
  readonly bgp?: string | undefined;
  /** Told to every agent, if `network.encryption` is set. */
  readonly encryption?: { readonly mode: string; readonly clusterRanges: string[] } | undefined;
  readonly logger: Logger;
  readonly clock?: Clock | undefined;
}

export interface MasterAddresses {
  current(): readonly string[];
  onChange(listener: () => void): void;
}

type HeartbeatCall = ServerDuplexStream<HeartbeatRequest, MessageInitShape<typeof HeartbeatResponseSchema>>;

export interface Dispatcher {
  /** The server's credentials must demand certificates of the cluster's CA. */
  addTo(server: Server): void;
  /**
   * Milliseconds since each node was last heard by any master that answers, -1 for never, in the order of the question. Asks the
   * other masters about nodes that this one has not heard just now.
   */
  lastSeen(nodes: readonly string[]): Promise<number[]>;
  /** Nodes that have a session here. */
  connectedNodes(): string[];
  /** All pods, as this master has them in memory; shared: never changed by who gets them. */
  pods(): readonly Pod[];
  /** One of them. */
  pod(key: ObjectKey): Pod | undefined;
  /** In the same way. */
  node(name: string): Node | undefined;
  /** Resolves when {@link pods} has all; false: it has ended before. */
  podsListed(): Promise<boolean>;
  /** Nodes that other nodes do not reach just now, whether this master does or not. */
  cutOff(): ReadonlySet<string>;
  /** Agents reconnect, and so learn the present `bgp` and `encryption` of the options. */
  renewNetworkStreams(): void;
  /** Ends every session; the agents go to another master. */
  close(): void;
}

export function createDispatcher(options: DispatcherOptions): Dispatcher {
  const { masterName, systemClient, find, clientFor, logger, masters, peers = () => [], clock = systemClock } = options;
  const abort = new AbortController();
  const { signal } = abort;
  const source = new AssignmentSource({ client: systemClient, find, clock, logger, signal });
  const catchUp = new CatchUp(systemClient, source, { clock, logger, signal });
  const lastSeen = new LastSeen(clock);
  const intervals = () => paceFor(source.nodeCount, options.nodeGraceMs ?? heartbeatIntervalMs);
  const leaseRenewMs = () => intervals().leaseRenewMs;
  const leases = new LeaseRenewer({ client: systemClient, source, lastSeen, intervalMs: leaseRenewMs, clock, logger });
  const all = new Set<Session>();
  const pace = new Throttle(clock, busyPaceMs);
  const network = new NetworkSource({ client: systemClient, clock, logger, signal });
  const networkStreams = new Set<NetworkStream>();
  const byNode = new Map<string, Session>();
  const content = new ContentIndex(clock);
  const images = new ImageReports(source, options.revocations);
  const suspicions = new Suspicions({
    clock,
    logger,
    signal,
    nodes: () => network.nodes().flatMap((node) => neighbourOf(node) ?? []),
    heardMs: (node) => lastSeen.elapsedMs(node),
    heartbeatMs: () => intervals().heartbeatMs,
    onChange: () => {
      for (const stream of networkStreams) stream.tellSuspects();
    },
  });

  source.start();
  network.start();
  masters?.onChange(() => {
    for (const session of all) session.tellMasters();
  });
  options.revocations?.onChange(() => {
    for (const session of all) session.tellRevocations();
  });
  const closeAll = (why: string): void => {
    for (const stream of [...all, ...networkStreams]) stream.fail(new DispatchError(status.UNAVAILABLE, why));
  };
  let hasQuorum = true;
  const onIsolated = (): void => {
    hasQuorum = false;
    closeAll('this master is cut off from the others');
  };
  const onRead = (): void => {
    hasQuorum = true;
  };
  const overload = new Overload();
  repeat(
    clock,
    () => overloadSampleMs,
    signal,
    () => overload.sample(),
  );
  void watchIsolation({ client: systemClient, clock, logger, signal, isBusy: options.isBusy, onIsolated, onRead });
  repeat(clock, leaseRenewMs, signal, () => void leases.renewAll([...byNode.keys()]));
  repeat(
    clock,
    () => intervals().progressMs,
    signal,
    () => {
      for (const stream of [...byNode.values(), ...networkStreams]) stream.progress();
    },
  );

  function supersede(session: Session): void {
    const older = byNode.get(session.nodeName);
    byNode.set(session.nodeName, session);
    older?.fail(new DispatchError(status.ABORTED, 'the node has opened another session'));
    // That of a node that comes from another master is good until the next round.
    if (!source.node(session.nodeName)) void leases.renew(session.nodeName);
  }

  function remove(session: Session): void {
    all.delete(session);
    if (byNode.get(session.nodeName) !== session) return;
    byNode.delete(session.nodeName);
    leases.forget(session.nodeName);
  }

  function isHeard(nodeName: string): boolean {
    const ageMs = lastSeen.ageMs(nodeName);
    return ageMs !== neverSeen && ageMs <= heardWithinMs;
  }

  function heard(nodeName: string, nextMs?: number): void {
    const wasHeard = isHeard(nodeName);
    lastSeen.touch(nodeName, nextMs);
    if (!wasHeard) byNode.get(nodeName)?.onReturn();
  }

  async function askPeer(peer: LastSeenPeer, nodes: readonly string[]): Promise<number[]> {
    try {
      return await peer.lastSeen(nodes, signal);
    } catch (error) {
      logger.debug({ peer: peer.name, err: error }, 'a master did not say whom it has heard');
      return [];
    }
  }

  async function answerLease(call: HeartbeatCall, nodeName: string, ask: VolumeLeaseAsk): Promise<void> {
    try {
      const answer = await readLease(systemClient, nodeName, ask);
      if (!call.writableEnded && !call.destroyed) call.write({ volumeLease: answer });
    } catch (error) {
      // Without a majority there are no leases. The agent asks again.
      logger.debug({ node: nodeName, err: error }, 'nobody can say whether a node may have its volumes');
    }
  }

  function openNetworkStream(call: NetworkCall): void {
    try {
      const nodeName = requireNode(peerSubject(call));
      if (signal.aborted) throw new DispatchError(status.UNAVAILABLE, 'this master is shutting down');
      if (networkStreams.size >= maxSessions)
        throw new DispatchError(status.RESOURCE_EXHAUSTED, `this master has ${maxSessions} network streams already`);
      const onClose = (stream: NetworkStream) => networkStreams.delete(stream);
      const suspects = () => suspicions.suspects;
      const { bgp = '', encryption } = options;
      const streamOptions = {
        nodeName,
        source: network,
        bgp,
        encryption,
        suspects,
        client: systemClient,
        clock,
        logger,
        onClose,
      };
      networkStreams.add(new NetworkStream(call, streamOptions));
    } catch (error) {
      call.emit('error', toServiceError(error));
    }
  }

  return {
    pods: () => source.pods(),
    pod: ({ namespace = '', name }) => source.pod(namespace, name),
    node: (name) => source.node(name),
    podsListed: () => source.podsListed,
    cutOff: () => suspicions.cutOff,
    renewNetworkStreams() {
      for (const stream of [...networkStreams])
        stream.fail(new DispatchError(status.UNAVAILABLE, 'the network settings have changed'));
    },
    addTo(server) {
      addService(server, NetworkService, { watchNetwork: openNetworkStream });
      addService(server, DispatcherService, {
        session(call) {
          try {
            const nodeName = requireNode(peerSubject(call));
            if (signal.aborted) throw new DispatchError(status.UNAVAILABLE, 'this master is shutting down');
            if (all.size >= maxSessions)
              throw new DispatchError(status.RESOURCE_EXHAUSTED, `this master has ${maxSessions} sessions already`);
            const session = new Session(call, {
              nodeName,
              masterName,
              client: clientFor(nodeUser(nodeName)),
              source,
              catchUp,
              clock,
              logger,
              onHello: supersede,
              onSeen: () => heard(nodeName),
              isHeard: () => isHeard(nodeName),
              isBusy: () => options.isBusy?.() ?? false,
              pace,
              masters: () => masters?.current() ?? [],
              revocations: () => options.revocations?.current(),
              onClose: remove,
            });
            all.add(session);
          } catch (error) {
            call.emit('error', toServiceError(error));
          }
        },
        heartbeat(call) {
          try {
            const nodeName = requireNode(peerSubject(call));
            const reporter = content.reporter(nodeName);
            const takeImages = images.reporter(nodeName);
            call.on('data', ({ unreachableNodes, volumeLease, content: report, images: known, nextMs }) => {
              heard(nodeName, nextMs);
              suspicions.reported(nodeName, unreachableNodes);
              call.write({ overloaded: hasQuorum && overload.isOverloaded, idleIntervalMs: intervals().heartbeatMs });
              if (volumeLease) void answerLease(call, nodeName, volumeLease);
              if (report) takeReport(reporter, report, logger);
              void takeImages(known);
            });
            call.on('end', () => call.end());
            // The stream is gone: nothing is left to answer, and silence is what tells.
            call.on('error', () => call.end());
            for (const event of ['end', 'cancelled', 'error', 'close']) call.on(event, () => reporter.end());
          } catch (error) {
            call.emit('error', toServiceError(error));
          }
        },
        findContent(call, callback) {
          try {
            const nodeName = requireNode(peerSubject(call));
            const place = (node: string) => {
              const found = isHeard(node) ? source.node(node) : undefined;
              return found && neighbourOf(found);
            };
            callback(null, findContent(content, nodeName, call.request, place));
          } catch (error) {
            callback(toServiceError(error) as ServerErrorResponse);
          }
        },
        findImage(call, callback) {
          try {
            requireNode(peerSubject(call));
            const image = images.find(call.request.name);
            callback(null, image ? { image: { ...image, secrets: [...image.secrets] } } : {});
          } catch (error) {
            callback(toServiceError(error) as ServerErrorResponse);
          }
        },
        issueToken(call, callback) {
          answerTokenRequest(call, options.issueToken).then(
            (response) => callback(null, response),
            (error: unknown) => callback(toServiceError(error) as ServerErrorResponse),
          );
        },
        lastSeen(call: ServerUnaryCall<{ nodes: string[] }, { ageMs?: bigint[] }>, callback) {
          try {
            requireMaster(peerSubject(call));
            const { nodes } = call.request;
            if (nodes.length > maxLastSeenNodes)
              throw new DispatchError(
                status.INVALID_ARGUMENT,
                `${nodes.length} nodes in a question; the limit is ${maxLastSeenNodes}`,
              );
            callback(null, { ageMs: nodes.map((node) => BigInt(lastSeen.ageMs(node))) });
          } catch (error) {
            callback(toServiceError(error) as ServerErrorResponse);
          }
        },
      });
    },
    async lastSeen(nodes) {
      const ages = nodes.map((node) => lastSeen.ageMs(node));
      const doubtful = nodes.filter((_, i) => ages[i] === neverSeen || ages[i]! > heardWithinMs);
      if (doubtful.length === 0) return ages;
      const answers = await Promise.all(peers().map((peer) => askPeer(peer, doubtful)));
      const seen = new Map(
        doubtful.map((node, i) => [node, answers.map((answer) => answer[i] ?? neverSeen).reduce(youngest, neverSeen)]),
      );
      // Read again: a heartbeat may have come while the others were asked.
      return nodes.map((node) => youngest(lastSeen.ageMs(node), seen.get(node) ?? neverSeen));
    },
    connectedNodes: () => [...byNode.keys()],
    close() {
      closeAll('this master is shutting down');
      abort.abort();
    },
  };
}

/** Calls back every `intervalMs` until the signal aborts. */
function repeat(clock: Clock, intervalMs: () => number, signal: AbortSignal, callback: () => void): void {
  const again = (): void => {
    cancel = clock.setTimer(intervalMs(), again);
    callback();
  };
  let cancel = clock.setTimer(intervalMs(), again);
  signal.addEventListener('abort', () => cancel(), { once: true });
}
