import type { UserInfo } from '../apiserver/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { RevocationSource } from '../lib/cluster-protocol/revoked-identity.ts';
import type { Logger } from '../lib/logger.ts';
import type { FindObject } from './assignment-source.ts';
import type { LastSeenPeer } from './last-seen-peer.ts';
import type { PodToken, PodTokenRequest } from './pod-token.ts';

export interface DispatcherOptions {
  readonly masterName: string;
  /** Used for the dispatcher's own reads and for node Leases. */
  readonly systemClient: ApiClient;
  readonly find: FindObject;
  /** Returns a client for requests on behalf of a node. */
  clientFor(user: UserInfo): ApiClient;
  /** Issues a token on behalf of a node. @throws ApiError */
  issueToken(user: UserInfo, request: PodTokenRequest): Promise<PodToken>;
  /**
   * Returns clients for the other masters, and is called each time they are needed. The dispatcher does not close them.
   */
  readonly peers?: (() => readonly LastSeenPeer[]) | undefined;
  /** The masters' addresses. Agents are notified of each change; without this option they use their configuration. */
  readonly masters?: MasterAddresses | undefined;
  /**
   * The list of revoked identities. Agents are notified of each change; without this option they keep the list that
   * they have.
   */
  readonly revocations?: RevocationSource | undefined;
  /**
   * Whether this master is overloaded. It then batches status writes, asks agents to delay updates and, unless
   * `followIsolation` is given, waits longer before it counts as isolated. Defaults to false.
   */
  readonly isBusy?: (() => boolean) | undefined;
  /** Reports when this master loses and regains its quorum. Without it, the dispatcher probes the quorum itself. */
  readonly followIsolation?: ((listener: (isIsolated: boolean) => void) => void) | undefined;
  /**
   * A node is NotReady after this long without a heartbeat. It bounds the heartbeat interval of a large cluster;
   * without this option the interval never grows.
   */
  readonly nodeGraceMs?: number | undefined;
  /** `network.bgp` of the configuration as JSON, sent to every agent. */
  readonly bgp?: string | undefined;
  /** Sent to every agent if `network.encryption` is set. */
  readonly encryption?: { readonly mode: string; readonly clusterRanges: string[] } | undefined;
  readonly logger: Logger;
  readonly clock?: Clock | undefined;
}

export interface MasterAddresses {
  current(): readonly string[];
  onChange(listener: () => void): void;
}
