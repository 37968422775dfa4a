/**
 * The Raft port's server. It accepts streams only from other masters of the same cluster. A caller needs a certificate
 * from the cluster CA. A caller of another organization or cluster is refused with PERMISSION_DENIED, and one with
 * another protocol version with FAILED_PRECONDITION. Garbage closes only its own connection. Connections, streams and
 * messages are all bounded.
 */
import { crc32 } from 'node:zlib';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import {
  ExchangeRequestSchema,
  ExchangeResponseSchema,
  type Hello,
  type InstallSnapshotRequest,
  InstallSnapshotRequestSchema,
  InstallSnapshotResponseSchema,
} from '../../gen/trimast/raft/v1/raft_pb.ts';
import {
  type Call,
  CallMessages,
  GrpcError,
  type GrpcStatus,
  grpcStatus,
  type LeanLimits,
  LeanServer,
  type Method,
  type PeerIdentity,
} from '../../lib/lean-grpc/index.ts';
import { RefusalLog } from '../../lib/tls/admit-client.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { Caller } from '../caller.ts';
import type { Certainty } from '../core/introduction.ts';
import type { Message } from '../core/types.ts';
import { storageErrorReason } from '../log-storage.ts';
import { SnapshotPart } from '../snapshot-part.ts';
import type { Log } from '../thread-messages.ts';
import type { Stranger } from '../types.ts';
import { decodeBatch, type Received } from './batch-codec.ts';
import { certaintyOf, helloTo, keepaliveMs, maxStreamMessageBytes, protocolVersion, type Self } from './channel.ts';
import { IncomingSnapshots } from './incoming-snapshots.ts';
import { messageFromWire } from './message-codec.ts';

/**
 * Enough for two streams and one snapshot transfer from each of up to 14 peers, and as many again while they reconnect.
 */
export const maxConnections = 96;
/** A peer needs only one stream per connection. */
export const maxStreamsPerConnection = 8;
/** How long a new connection or stream may take to send its Hello. */
export const helloTimeoutMs = 5_000;
/** A refusal with the same reason as the previous one is logged at most once in this interval. */
const repeatWarningMs = 60_000;
/** The maximum number of open InstallSnapshot calls. Only one of them transfers data at a time. */
export const maxTransfers = 4;

/** The flow-control window of each stream. */
const windowBytes = 8 << 20;

const limits: Partial<LeanLimits> = {
  maxMessageBytes: maxStreamMessageBytes,
  maxConnections,
  maxStreamsPerConnection,
  streamWindowBytes: windowBytes,
  connectionWindowBytes: 2 * windowBytes,
  handshakeTimeoutMs: helloTimeoutMs,
  idleTimeoutMs: helloTimeoutMs,
  keepaliveIntervalMs: keepaliveMs,
  keepaliveTimeoutMs: keepaliveMs,
};

export interface PeerServerOptions {
  readonly self: Self;
  readonly peerOrganization: string;
  readonly certificates: ReloadingCertificates;
  readonly dataDir: string;
  readonly logger: Log;
  /**
   * Returns false if the caller has been removed. `since` is the local configuration index when the caller's stream was
   * opened, or undefined for a new stream.
   *
   * @throws DoubleCaller, RevokedCaller
   */
  readonly accepts: (caller: Caller, configurationIndex: number, since?: number) => boolean;
  /**
   * Whether the certificate belongs to a removed master. This is the only check of the caller that is repeated during a
   * snapshot transfer.
   */
  readonly isRevoked?: ((commonName: string) => boolean) | undefined;
  readonly onConnected: (from: number, certainty: Certainty) => void;
  /** Called when an accepted Exchange stream from that member ends. */
  readonly onDisconnected: (from: number) => void;
  readonly onReceived: (from: number, received: Received) => void;
}

class Refusal extends GrpcError {
  constructor(message: string, status: GrpcStatus = grpcStatus.permissionDenied) {
    super(status, message);
  }
}

/** Refuses a caller that was removed from the cluster. The caller is notified of its removal, and its stream ends. */
class RemovedCaller extends Refusal {
  constructor(id: number) {
    super(`member ${id} is not part of this cluster any more`, grpcStatus.failedPrecondition);
  }
}

/**
 * Refuses a removed master's certificate. The caller is not notified of a removal, which would stop it, so a re-added
 * member only needs to retry later.
 */
export class RevokedCaller extends Refusal {
  constructor(commonName: string) {
    super(`certificate "${commonName}" belongs to a removed master: add it with "trimast member add"`);
  }
}

/** The caller uses a member's ID, but has the wrong address or disk. */
export class DoubleCaller extends Refusal {
  readonly stranger: Stranger;

  constructor(stranger: Stranger, memberAddress: string) {
    const { id, name, address, why } = stranger;
    super(
      why === 'replaced'
        ? `member ${id} (${name}) has rejoined with a new disk: the disk at ${address} is its previous one, or a copy`
        : `member ${id} (${name}) is at ${memberAddress}: the caller at ${address} is a copy, or the member has moved and must announce its new address first`,
      grpcStatus.failedPrecondition,
    );
    this.stranger = stranger;
  }
}

const answer = (value: MessageInitShape<typeof ExchangeResponseSchema>['answer']) =>
  toBinary(ExchangeResponseSchema, create(ExchangeResponseSchema, { answer: value! }));
const installAnswer = (value: MessageInitShape<typeof InstallSnapshotResponseSchema>['answer']) =>
  toBinary(InstallSnapshotResponseSchema, create(InstallSnapshotResponseSchema, { answer: value! }));

export class PeerServer {
  readonly #options: PeerServerOptions;
  readonly #server: LeanServer;
  readonly #forgetCertificates: () => void;
  /** The number of open Exchange streams from each member. */
  readonly #callers = new Map<number, number>();
  /** One callback per Exchange stream or authenticated snapshot transfer, which checks its caller again. */
  readonly #rechecks = new Set<() => void>();
  #transfers = 0;
  #warned = { reason: '', atMs: 0 };
  readonly #incoming = new IncomingSnapshots();
  /** The snapshot bytes received. */
  receivedBytes = 0;

  constructor(options: PeerServerOptions) {
    this.#options = options;
    const { certificates, logger } = options;
    this.#server = new LeanServer({
      methods: new Map<string, Method>([
        ['/trimast.raft.v1.RaftService/Exchange', { kind: 'stream', handle: (call) => this.#exchange(call) }],
        ['/trimast.raft.v1.RaftService/InstallSnapshot', { kind: 'stream', handle: (call) => this.#installed(call) }],
      ]),
      tls: certificates.current,
      limits,
      refuse: (peer) => this.#refuse(peer),
      refusals: new RefusalLog(logger),
      onFailure: (path, error) => logger.error({ path, reason: String(error) }, 'a request from a peer failed'),
    });
    this.#forgetCertificates = certificates.onChange((pems) => this.#server.setCertificates(pems));
  }

  /** Resolves with the port. */
  async listen(host: string, port: number): Promise<number> {
    return await this.#server.listen(host, port).catch((error: Error) => {
      throw new Error(`cannot listen for peers on ${host} port ${port}: ${error.message}`, { cause: error });
    });
  }

  /**
   * Checks the callers of open streams again, after a change of the membership or of the refused certificates. Removed
   * members are told why their Exchange streams end.
   */
  recheck(): void {
    for (const recheck of this.#rechecks) recheck();
  }

  /** Whether an Exchange stream from that member is open. */
  hears(id: number): boolean {
    return (this.#callers.get(id) ?? 0) > 0;
  }

  #count(id: number, change: number): void {
    const count = (this.#callers.get(id) ?? 0) + change;
    if (count > 0) this.#callers.set(id, count);
    else this.#callers.delete(id);
  }

  stop(): void {
    this.#forgetCertificates();
    this.#server.close();
  }

  /** Checks the certificate's organization before any data of a call is read. */
  #refuse({ commonName, organizations }: PeerIdentity): string | undefined {
    const { peerOrganization, logger } = this.#options;
    if (organizations.includes(peerOrganization)) return undefined;
    const reason = `certificate "${commonName}" lacks organization "${peerOrganization}"`;
    logger.warn({ reason }, 'refused a connection from a peer');
    return reason;
  }

  /** Returns the caller's identity, or throws a Refusal. */
  #authenticate(hello: Hello | undefined, { address: from, commonName }: PeerIdentity): Caller {
    const { self, accepts } = this.#options;
    if (!hello) throw new Refusal('the first message must identify the caller');
    if (hello.protocolVersion !== protocolVersion)
      throw new Refusal(
        `member ${self.memberId} speaks version ${protocolVersion} of the protocol between masters, ` +
          `member ${hello.from} version ${hello.protocolVersion}: run the same program on both`,
        grpcStatus.failedPrecondition,
      );
    if (hello.clusterId !== self.clusterId)
      throw new Refusal(`this is a member of cluster "${self.clusterId}", not of "${hello.clusterId}"`);
    if (Number(hello.to) !== self.memberId) throw new Refusal(`this is member ${self.memberId}, not ${hello.to}`);
    const { name, address, disk, displaced } = hello;
    const configurationIndex = Number(hello.configurationIndex);
    const caller = { id: Number(hello.from), name, address, disk, displaced, configurationIndex, from, commonName };
    if (caller.id === self.memberId) throw new Refusal(`this is member ${self.memberId} itself`);
    if (!accepts(caller, configurationIndex)) throw new RemovedCaller(caller.id);
    return caller;
  }

  /** A refused caller retries constantly, so a warning is repeated only for a new reason or after an interval. */
  #warn(from: number | undefined, { message: reason }: Error): void {
    const nowMs = performance.now();
    if (reason === this.#warned.reason && nowMs - this.#warned.atMs < repeatWarningMs) return;
    this.#warned = { reason, atMs: nowMs };
    this.#options.logger.warn({ from, reason }, 'refused a stream from a peer');
  }

  #statusOf(error: Error, otherwise: GrpcStatus): GrpcStatus {
    if (error instanceof Refusal) return error.status;
    const reason = storageErrorReason(error);
    if (reason === 'corrupt') return grpcStatus.dataLoss;
    return reason === 'no-space' ? grpcStatus.resourceExhausted : otherwise;
  }

  #exchange(call: Call): void {
    const { self, accepts, onConnected, onDisconnected, onReceived } = this.#options;
    let caller: Caller | undefined;
    let since = 0;
    const ended = () => {
      clearTimeout(silent);
      if (!this.#rechecks.delete(recheck) || !caller) return;
      this.#count(caller.id, -1);
      onDisconnected(caller.id);
    };
    const fail = (error: Error) => {
      if (call.ended) return;
      ended();
      const replaced = error instanceof DoubleCaller && error.stranger.why === 'replaced';
      if (error instanceof RemovedCaller || replaced) {
        const configurationIndex = BigInt(self.configurationIndex);
        call.send(answer({ case: 'removed', value: { configurationIndex, replaced } }));
      }
      if (!(error instanceof RemovedCaller)) this.#warn(caller?.id, error);
      call.fail(this.#statusOf(error, grpcStatus.invalidArgument), error.message);
    };
    const silent = setTimeout(
      () =>
        fail(
          new Refusal(`the caller did not identify itself within ${helloTimeoutMs} ms`, grpcStatus.deadlineExceeded),
        ),
      helloTimeoutMs,
    );
    const recheck = () => {
      if (!caller) return;
      try {
        if (!accepts(caller, caller.configurationIndex, since)) fail(new RemovedCaller(caller.id));
      } catch (error) {
        fail(error as Error);
      }
    };
    this.#rechecks.add(recheck);
    // A cancelled stream is not logged here, because the caller logs its own reason.
    call.onCancel = ended;
    call.onHalfClose = () => {
      ended();
      call.end();
    };
    call.onMessage = (bytes) => {
      try {
        if (caller) {
          const received = decodeBatch(bytes, caller.id, self.memberId);
          if (received) onReceived(caller.id, received);
          return;
        }
        const { message } = fromBinary(ExchangeRequestSchema, bytes);
        const hello = message.case === 'hello' ? message.value : undefined;
        caller = this.#authenticate(hello, call.peer);
        clearTimeout(silent);
        since = self.configurationIndex;
        this.#count(caller.id, 1);
        // The order matters: a restarted caller's earlier acknowledgements must be discarded before the Welcome reports
        // the commit index. Otherwise they could commit an entry that the caller never hears about.
        onConnected(caller.id, certaintyOf(hello!));
        call.send(answer({ case: 'welcome', value: helloTo(self, caller.id) }));
      } catch (error) {
        fail(error as Error);
      }
    };
  }

  #installed(call: Call): void {
    this.#install(call).then(
      () => call.end(),
      (error: Error) => {
        this.#options.logger.warn({ reason: error.message }, 'a snapshot from a peer was not accepted');
        call.fail(this.#statusOf(error, grpcStatus.aborted), error.message);
      },
    );
  }

  async #install(call: Call): Promise<void> {
    const requests = new CallMessages(call);
    if (this.#transfers >= maxTransfers)
      throw new Refusal(`${maxTransfers} snapshot transfers are already in progress`, grpcStatus.resourceExhausted);
    this.#transfers++;
    let part: SnapshotPart | undefined;
    let leave: (() => void) | undefined;
    const silent = setTimeout(() => requests.abort(new Error('the caller did not identify itself')), helloTimeoutMs);
    let recheck: (() => void) | undefined;
    try {
      let from = 0;
      let message: Message | undefined;
      for await (const bytes of requests) {
        const { message: received }: InstallSnapshotRequest = fromBinary(InstallSnapshotRequestSchema, bytes);
        if (!part) {
          const header = received.case === 'header' ? received.value : undefined;
          from = this.#authenticate(header?.hello, call.peer).id;
          recheck = () => this.#abortIfRevoked(call.peer, requests);
          this.#rechecks.add(recheck);
          clearTimeout(silent);
          message = header?.message && messageFromWire(header.message, from, this.#options.self.memberId);
          if (message?.type !== 'snapshot' || !message.snapshot) throw new Error('the header has no snapshot message');
          const giveUp = () =>
            requests.abort(new Refusal('a newer snapshot transfer replaced this one', grpcStatus.aborted));
          leave = await this.#incoming.take({ term: message.term, giveUp });
          if (!leave) throw new Refusal('a newer leader is already sending a snapshot', grpcStatus.resourceExhausted);
          part = await SnapshotPart.open(this.#options.dataDir, message.snapshot);
          call.send(installAnswer({ case: 'have', value: { offset: BigInt(part.bytes) } }));
        } else if (received.case === 'chunk') {
          const { data, checksum } = received.value;
          if (crc32(data) !== checksum) throw new Error('a snapshot chunk does not match its checksum');
          await part.write(data);
          this.receivedBytes += data.length;
        } else if (received.case === 'end') {
          const { fileBytes, fileChecksum } = received.value;
          const whole = part;
          part = undefined;
          await whole.finish(Number(fileBytes), fileChecksum);
          this.#options.onReceived(from, { messages: [message!], forwards: [], refusals: [] });
          call.send(installAnswer({ case: 'installed', value: {} }));
          return;
        }
      }
      throw new Error('the snapshot transfer was interrupted');
    } finally {
      clearTimeout(silent);
      if (recheck) this.#rechecks.delete(recheck);
      this.#transfers--;
      await part?.close();
      leave?.();
    }
  }

  #abortIfRevoked({ commonName }: PeerIdentity, requests: CallMessages): void {
    if (this.#options.isRevoked?.(commonName)) requests.abort(new RevokedCaller(commonName));
  }
}
