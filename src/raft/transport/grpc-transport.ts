/**
 * A member's transport: a server for incoming streams and a link to each peer. Peers are added, removed and moved at
 * run time. An unknown caller that may have a newer configuration is a guest, and responses go to the address that it
 * reports.
 */
import type { PeerCertificate } from 'node:tls';
import { type ClientTls, GrpcError, grpcStatus } from '../../lib/lean-grpc/index.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { type Caller, judgeCaller } from '../caller.ts';
import type { Certainty } from '../core/introduction.ts';
import type { Message, SnapshotMeta } from '../core/types.ts';
import type { LinkState } from '../health.ts';
import { storageErrorReason } from '../log-storage.ts';
import type { Forward, ForwardRefusal, PeerSet, Transport } from '../node.ts';
import { snapshotPath, verifySnapshot } from '../snapshot-file.ts';
import type { Log } from '../thread-messages.ts';
import { defaultSnapshotBytesPerSecond, type RaftPeer, type RemovedPeer, type Stranger } from '../types.ts';
import type { Received } from './batch-codec.ts';
import { type PeerTls, type Self, wrongOrganization } from './channel.ts';
import { PeerLink } from './peer-link.ts';
import { DoubleCaller, PeerServer, RevokedCaller } from './peer-server.ts';
import { sendSnapshot } from './snapshot-sender.ts';

/**
 * The maximum number of guests (callers outside the known configuration) that get a link for responses. The oldest is
 * evicted first.
 */
export const maxGuests = 8;
/** How long a refused duplicate of a member stays in the status after its last call. */
const strangerMs = 60 * 60_000;

export interface GrpcTransportOptions {
  readonly clusterId: string;
  readonly memberId: number;
  /** This member's name, address and disk, which are sent to peers. */
  readonly self: Pick<RaftPeer, 'name' | 'address' | 'disk'>;
  readonly tls: PeerTls;
  readonly dataDir: string;
  readonly logger: Log;
  /**
   * The port of this process's lifeline, the idle connection through which peers detect its exit; default 0, for none.
   */
  readonly lifelinePort?: number | undefined;
  /**
   * The rate limit for sending a snapshot; default {@link defaultSnapshotBytesPerSecond}. It drops to a quarter while
   * entries are queued faster than the same peer reads them.
   */
  readonly snapshotBytesPerSecond?: number | undefined;
  readonly onReceived: (from: number, received: Received) => void;
  /**
   * Returns the latest leader term and committed entry that this member knows, for its peers (core/introduction.ts).
   */
  readonly certainty?: () => Certainty;
  /**
   * Called when a stream to or from the peer opens, with the latest leader term and committed entry that the peer
   * knows.
   */
  readonly onPeerMet?: (id: number, certainty: Certainty) => void;
  readonly onPeerLost: (id: number) => void;
  /**
   * Called when the peer's process has probably exited: its lifeline broke, or it has no open stream and refuses
   * connections.
   */
  readonly onPeerGone: (id: number) => void;
  /** Called when a peer reports that its configuration at this index excludes this member. */
  readonly onRemoved: (configurationIndex: number) => void;
  /** Called when a peer reports that its configuration at this index has this member with another disk. */
  readonly onReplaced?: ((configurationIndex: number) => void) | undefined;
  /** Called with a StorageError when a local snapshot file is damaged. */
  readonly onCorrupt: (error: Error) => void;
}

export class GrpcTransport implements Transport {
  readonly #options: GrpcTransportOptions;
  readonly #self: Self;
  readonly #tls: () => ClientTls;
  readonly #server: PeerServer;
  #known: PeerSet = { peers: [], configurationIndex: 0 };
  /** The callers that were refused as duplicates of a member, by ID, with the time of their last call. */
  readonly #strangers = new Map<number, { readonly stranger: Stranger; readonly atMs: number }>();
  readonly #links = new Map<number, PeerLink>();
  readonly #guests = new Map<number, RaftPeer>();
  readonly #stop = new AbortController();
  #refused: { readonly removed: readonly RemovedPeer[]; readonly untilMs: number } = { removed: [], untilMs: 0 };
  #started = false;

  constructor(options: GrpcTransportOptions) {
    this.#options = options;
    const { clusterId, memberId, self, tls, logger } = options;
    const certificates = new ReloadingCertificates(tls, (problem) => logger.warn({ problem }, 'peer certificates'));
    const checkServer = (certificate: PeerCertificate) => wrongOrganization(certificate, tls.peerOrganization);
    this.#tls = () => ({ ...certificates.current, checkServer });
    const { lifelinePort = 0 } = options;
    const { name, address, disk = '' } = self;
    const { certainty } = options;
    const own = { clusterId, memberId, name, address, lifelinePort, disk, certainty };
    this.#self = { ...own, configurationIndex: 0, displaced: false };
    this.#server = new PeerServer({
      self: this.#self,
      peerOrganization: tls.peerOrganization,
      certificates,
      dataDir: options.dataDir,
      logger,
      accepts: (caller, _index, since) => this.#accepts(caller, since),
      isRevoked: (commonName) => this.#isRevoked(commonName),
      onConnected: (from, said) => {
        options.onPeerMet?.(from, said);
        this.#links.get(from)?.wake();
      },
      onDisconnected: (from) => this.#checkGone(from),
      onReceived: options.onReceived,
    });
  }

  async start(host: string, port: number): Promise<number> {
    const bound = await this.#server.listen(host, port);
    this.#started = true;
    this.#connect();
    return bound;
  }

  setPeers(known: PeerSet): void {
    const { peers, configurationIndex, ownAddress } = known;
    this.#self.configurationIndex = configurationIndex;
    this.#self.displaced = ownAddress !== undefined && ownAddress !== this.#self.address;
    this.#known = known;
    for (const { id } of peers) this.#guests.delete(id);
    this.#connect();
    this.#server.recheck();
  }

  /** See `RaftNode.refusePeers`. */
  refusePeers(removed: readonly RemovedPeer[], durationMs: number): void {
    this.#refused = { removed, untilMs: performance.now() + durationMs };
    if (removed.length > 0) this.#server.recheck();
  }

  send(to: number, messages: readonly Message[]): void {
    this.#links.get(to)?.send(messages);
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  forward(to: number, forward: Forward): boolean {
    return this.#links.get(to)?.forward(forward) ?? false;
  }

  refuse(to: number, refusal: ForwardRefusal): void {
    this.#links.get(to)?.refuse(refusal);
  }

  sendSnapshot(to: number, message: Message, done: (ok: boolean) => void): void {
    const { dataDir, logger, snapshotBytesPerSecond = defaultSnapshotBytesPerSecond } = this.#options;
    const link = this.#links.get(to);
    if (!link) {
      done(false);
      return;
    }
    const transfer = sendSnapshot({
      self: this.#self,
      peer: link.peer,
      tls: this.#tls(),
      dataDir,
      message,
      bytesPerSecond: snapshotBytesPerSecond,
      isBusy: () => this.#links.get(to)?.busy ?? false,
      signal: AbortSignal.any([this.#stop.signal, link.signal]),
    });
    const context = { peer: link.peer.name, index: message.snapshot?.index };
    transfer.then(
      (bytes) => {
        logger.info({ ...context, bytes }, 'snapshot was sent');
        done(true);
      },
      (error: Error) => {
        logger.warn({ ...context, reason: error.message }, 'snapshot could not be sent');
        done(false);
        if (error instanceof GrpcError && error.status === grpcStatus.dataLoss) this.#verifyOwn(message.snapshot!);
      },
    );
  }

  stop(): void {
    this.#stop.abort();
    for (const link of this.#links.values()) link.stop();
    this.#server.stop();
  }

  /** Verifies the local file after a peer has reported it as damaged. */
  #verifyOwn(snapshot: SnapshotMeta): void {
    const { dataDir, onCorrupt } = this.#options;
    verifySnapshot(snapshotPath(dataDir, snapshot), snapshot).catch((error: Error) => {
      // A missing file is ignored, because a newer snapshot may have replaced it during the transfer.
      if ((error.cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') return;
      if (storageErrorReason(error) === 'corrupt') onCorrupt(error);
    });
  }

  /** The snapshot bytes received from all peers. */
  get receivedBytes(): number {
    return this.#server.receivedBytes;
  }

  links(): LinkState[] {
    return this.#known.peers.map(({ id, name, address }) => ({ id, name, address, down: this.#links.get(id)?.down }));
  }

  /** Returns the recent callers that used a member's ID with the wrong address or disk. */
  strangers(): Stranger[] {
    const sinceMs = performance.now() - strangerMs;
    for (const [id, { atMs }] of this.#strangers) if (atMs < sinceMs) this.#strangers.delete(id);
    return [...this.#strangers.values()].map(({ stranger }) => stranger);
  }

  #isRevoked(commonName: string): boolean {
    const { removed, untilMs } = this.#refused;
    const found = removed.find((peer) => peer.commonName === commonName);
    return (
      found !== undefined && performance.now() < untilMs && !this.#known.peers.some(({ name }) => name === found.name)
    );
  }

  #accepts(caller: Caller, since: number | undefined): boolean {
    const verdict = judgeCaller(this.#known, caller, since);
    // Checked before revocation, because a removed master must learn that it was removed.
    if (verdict === 'removed') return false;
    const { commonName = '' } = caller;
    if (this.#isRevoked(commonName)) throw new RevokedCaller(commonName);
    const peer = this.#known.peers.find(({ id }) => id === caller.id);
    if (verdict !== 'heard') {
      const stranger = { id: caller.id, name: caller.name, address: caller.address, why: verdict };
      this.#strangers.set(caller.id, { stranger, atMs: performance.now() });
      throw new DoubleCaller(stranger, peer!.address);
    }
    // The configuration now matches the caller, so it is no longer reported.
    if (this.#strangers.get(caller.id)?.stranger.address === caller.address) this.#strangers.delete(caller.id);
    if (peer) return true;
    if (this.#guests.get(caller.id)?.address === caller.address) return true;
    this.#guests.delete(caller.id);
    if (this.#guests.size >= maxGuests) this.#guests.delete(this.#guests.keys().next().value!);
    this.#guests.set(caller.id, caller);
    this.#connect();
    return true;
  }

  /**
   * Reports the peer as gone if it refuses new connections and has no open stream to this member. A broken connection
   * alone does not show that its process has exited.
   */
  #checkGone(id: number): void {
    if (this.#links.get(id)?.refused && !this.#server.hears(id)) this.#options.onPeerGone(id);
  }

  /** Opens and closes links to match the current peers and guests. */
  #connect(): void {
    if (!this.#started) return;
    const wanted = new Map([...this.#guests.values(), ...this.#known.peers].map((peer) => [peer.id, peer]));
    for (const [id, link] of this.#links) {
      const peer = wanted.get(id);
      if (peer?.address === link.peer.address) continue;
      this.#links.delete(id);
      link.stop();
      if (!peer)
        this.#options.logger.info(
          { peer: link.peer.name },
          'closed the link to a peer that is not in the configuration',
        );
    }
    for (const peer of wanted.values()) if (!this.#links.has(peer.id)) this.#links.set(peer.id, this.#link(peer));
  }

  #link(peer: RaftPeer): PeerLink {
    const { logger, onPeerGone, onPeerLost, onPeerMet, onReceived, onRemoved, onReplaced } = this.#options;
    return new PeerLink({
      self: this.#self,
      peer,
      tls: this.#tls,
      logger,
      onMet: (said) => onPeerMet?.(peer.id, said),
      onLost: () => onPeerLost(peer.id),
      onEnded: () => {
        logger.info({ peer: peer.name }, "the peer's process appears to have exited");
        onPeerGone(peer.id);
      },
      onRefused: () => this.#checkGone(peer.id),
      onDropped: ({ origin, attempt }) =>
        onReceived(peer.id, { messages: [], forwards: [], refusals: [{ reason: 'not-leader', origin, attempt }] }),
      onRemoved,
      onReplaced,
    });
  }
}
