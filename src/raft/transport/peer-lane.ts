/**
 * One self-reconnecting stream to one peer, with a bounded send queue.
 *
 * Queued messages are sent in batches. Messages are dropped while the stream is closed or the queue is full; Raft
 * retries what matters. Forwarded proposals that were queued but never written are reported through `onDropped`.
 */

import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { ExchangeRequestSchema, ExchangeResponseSchema } from '../../gen/trimast/raft/v1/raft_pb.ts';
import { ClientStream, type ClientTls } from '../../lib/lean-grpc/index.ts';
import { withoutTime } from '../../lib/tls/certificate-problem.ts';
import type { Certainty } from '../core/introduction.ts';
import type { Message } from '../core/types.ts';
import type { LinkState } from '../health.ts';
import type { Forward, ForwardRefusal } from '../node.ts';
import type { Log } from '../thread-messages.ts';
import type { RaftPeer } from '../types.ts';
import { encodeBatch } from './batch-codec.ts';
import { certaintyOf, helloTo, type Self } from './channel.ts';

const initialBackoffMs = 20;
const maxBackoffMs = 500;
/** A stream that stayed open this long before it broke is reopened without backoff. */
const steadyMs = 500;
/** The delay before reconnecting to a peer that reported this member as removed, since the peer may be wrong. */
const removedBackoffMs = 5_000;
/**
 * The initial and maximum time from dialing to the peer's Welcome. It doubles after each timeout, because on an
 * overloaded machine giving up early only causes more handshakes.
 */
const connectTimeoutMs = 1_500;
const maxConnectTimeoutMs = 4_000;
const maxQueueBytes = 32 << 20;
/** A new stream message starts when a batch would exceed this size. */
const batchBytes = 2 << 20;

export interface LaneItem {
  readonly message?: Message;
  readonly forward?: Forward;
  readonly refusal?: ForwardRefusal;
}

type Batch = { bytes: number; messages: Message[]; forwards: Forward[]; refusals: ForwardRefusal[] };

export interface PeerLaneOptions {
  readonly self: Self;
  readonly peer: RaftPeer;
  readonly lane: 'urgent' | 'bulk';
  /** Returns the current certificates. */
  readonly tls: () => ClientTls;
  readonly logger: Log;
  /**
   * Called when the stream opens, with the port of the peer's lifeline (0 for none) and the latest leader term and
   * committed entry that the peer knows.
   */
  readonly onOpen: (lifelinePort: number, certainty: Certainty) => void;
  /** Called when an open stream breaks or is stopped. The latest writes may be lost. */
  readonly onLost: () => void;
  /** Called when {@link PeerLane.refused} becomes true. */
  readonly onRefused: () => void;
  /** Called for forwarded proposals that were dropped from the queue before they were written. */
  readonly onDropped: (forward: Forward) => void;
  readonly onRemoved: (configurationIndex: number) => void;
  /** Called instead of `onRemoved` if this member was re-added with another disk. */
  readonly onReplaced?: ((configurationIndex: number) => void) | undefined;
}

export class PeerLane {
  readonly #options: PeerLaneOptions;
  #stream: ClientStream | undefined;
  #open = false;
  #stopped = false;
  #backoffMs = initialBackoffMs;
  #connectTimeoutMs = connectTimeoutMs;
  #timer: NodeJS.Timeout | undefined;
  #queue: Batch[] = [];
  #queuedBytes = 0;
  #flushScheduled = false;
  #loggedDown = '';
  #refused = false;
  #openedMs = 0;
  #closedMs = performance.now();

  constructor(options: PeerLaneOptions) {
    this.#options = options;
    this.#connect();
  }

  /** Returns false if the item was certainly not sent. */
  send({ message, forward, refusal }: LaneItem, bytes: number): boolean {
    const batch = this.#enqueue(bytes);
    if (!batch) return false;
    if (message) batch.messages.push(message);
    if (forward) batch.forwards.push(forward);
    if (refusal) batch.refusals.push(refusal);
    return true;
  }

  /** Whether the stream is closed and the last connection attempt failed with ECONNREFUSED. */
  get refused(): boolean {
    return this.#refused;
  }

  get down(): LinkState['down'] {
    if (this.#open) return undefined;
    return { forMs: performance.now() - this.#closedMs, reason: this.#loggedDown || 'no answer' };
  }

  /** Writes as much of the queue as the stream accepts, without waiting for the scheduled microtask. */
  flush(): void {
    if (this.#queue.length > 0) this.#flush();
  }

  /** Whether data is queued faster than the peer reads it. */
  get busy(): boolean {
    return this.#stream?.writable === false || this.#queuedBytes > batchBytes;
  }

  /** Skips the backoff delay if the lane is waiting to reconnect. Called when the peer has shown that it is up. */
  wake(): void {
    if (this.#stopped || this.#stream) return;
    this.#backoffMs = initialBackoffMs;
    clearTimeout(this.#timer);
    this.#connect();
  }

  stop(): void {
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#teardown();
  }

  #enqueue(bytes: number): Batch | undefined {
    if (!this.#open || this.#queuedBytes + bytes > maxQueueBytes) return undefined;
    let batch = this.#queue.at(-1);
    if (!batch || batch.bytes + bytes > batchBytes) {
      batch = { bytes: 0, messages: [], forwards: [], refusals: [] };
      this.#queue.push(batch);
    }
    batch.bytes += bytes;
    this.#queuedBytes += bytes;
    if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      queueMicrotask(() => {
        this.#flushScheduled = false;
        this.#flush();
      });
    }
    return batch;
  }

  #flush(): void {
    const stream = this.#stream;
    if (!stream || !this.#open) return;
    while (stream.writable && this.#queue.length > 0) {
      const batch = this.#queue.shift()!;
      this.#queuedBytes -= batch.bytes;
      stream.write(encodeBatch(batch));
    }
    stream.flush();
  }

  #connect(): void {
    const { peer, tls, self } = this.#options;
    const stream: ClientStream = new ClientStream({
      address: peer.address,
      path: '/trimast.raft.v1.RaftService/Exchange',
      tls: tls(),
      onMessage: (bytes) => {
        if (this.#stream === stream) this.#answered(bytes);
      },
      onDrain: () => {
        if (this.#stream === stream) this.#flush();
      },
      onEnd: (error) => {
        if (this.#stream === stream) this.#lost(error);
      },
    });
    this.#stream = stream;
    this.#timer = setTimeout(() => {
      this.#connectTimeoutMs = Math.min(maxConnectTimeoutMs, this.#connectTimeoutMs * 2);
      this.#lost(new Error('no answer'));
    }, this.#connectTimeoutMs);
    const hello = create(ExchangeRequestSchema, { message: { case: 'hello', value: helloTo(self, peer.id) } });
    stream.write(toBinary(ExchangeRequestSchema, hello));
  }

  #answered(bytes: Uint8Array): void {
    const { peer, self, lane, logger, onOpen, onRemoved, onReplaced } = this.#options;
    const { answer } = fromBinary(ExchangeResponseSchema, bytes);
    if (answer.case === 'removed') {
      this.#backoffMs = removedBackoffMs;
      const { replaced, configurationIndex } = answer.value;
      this.#lost(
        new Error(
          `the peer says that ${replaced ? 'another disk has taken the place of this one' : 'this member was removed'}`,
        ),
      );
      if (replaced) onReplaced?.(Number(configurationIndex));
      else onRemoved(Number(configurationIndex));
      return;
    }
    if (answer.case !== 'welcome' || this.#open) return;
    const { clusterId, from, lifelinePort } = answer.value;
    if (clusterId !== self.clusterId || Number(from) !== peer.id) {
      this.#lost(new Error(`member ${from} of cluster "${clusterId}" answers instead of member ${peer.id}`));
      return;
    }
    clearTimeout(this.#timer);
    this.#open = true;
    this.#openedMs = performance.now();
    this.#refused = false;
    this.#loggedDown = '';
    this.#backoffMs = initialBackoffMs;
    this.#connectTimeoutMs = connectTimeoutMs;
    if (lane === 'bulk') logger.info({ peer: peer.name, address: peer.address }, 'opened a Raft stream to a peer');
    onOpen(lifelinePort, certaintyOf(answer.value));
  }

  #lost(error: Error): void {
    const { peer, lane, logger } = this.#options;
    clearTimeout(this.#timer);
    // Only the bulk stream logs, because both streams to a peer fail alike. It logs again when the reason changes.
    const reason = withoutTime(error.message);
    if (lane === 'bulk' && this.#loggedDown !== reason)
      logger.warn(
        { peer: peer.name, address: peer.address, lane, reason: error.message },
        'the Raft stream to a peer is down; retrying',
      );
    this.#loggedDown = reason;
    const lasted = this.#open && performance.now() - this.#openedMs >= steadyMs;
    this.#teardown();
    if (this.#stopped) return;
    // A stream that was stable reconnects at once, because that attempt reveals whether the peer's process is gone.
    if (lasted) this.#connect();
    else this.#retry();
    const refused = error.cause !== undefined && (error.cause as { code?: string }).code === 'ECONNREFUSED';
    const news = refused && !this.#refused;
    this.#refused = refused;
    if (news) this.#options.onRefused();
  }

  #teardown(): void {
    const [stream, wasOpen, dropped] = [this.#stream, this.#open, this.#queue];
    this.#stream = undefined;
    this.#open = false;
    this.#queue = [];
    this.#queuedBytes = 0;
    stream?.close();
    for (const { forwards } of dropped) for (const forward of forwards) this.#options.onDropped(forward);
    if (!wasOpen) return;
    this.#closedMs = performance.now();
    this.#options.onLost();
  }

  #retry(): void {
    this.#timer = setTimeout(() => this.#connect(), this.#backoffMs);
    this.#backoffMs = Math.max(this.#backoffMs, Math.min(maxBackoffMs, this.#backoffMs * 2));
  }
}
