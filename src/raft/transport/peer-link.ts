/**
 * The link to one peer: two streams ("lanes"), each with its own connection. Entries and proposals may fill every
 * buffer towards a peer that does not read, so heartbeats, votes and acknowledgements use a separate lane. Raft
 * tolerates reordering between the lanes, and appends stay in order among themselves.
 */

import { LifelineWatch } from '../../lib/cluster-protocol/lifeline.ts';
import { type ClientTls, splitTarget } from '../../lib/lean-grpc/index.ts';
import type { Certainty } from '../core/introduction.ts';
import type { Message } from '../core/types.ts';
import { encodedBytes } from '../entry-codec.ts';
import type { LinkState } from '../health.ts';
import type { Forward, ForwardRefusal } from '../node.ts';
import type { Log } from '../thread-messages.ts';
import type { RaftPeer } from '../types.ts';
import type { Self } from './channel.ts';
import { PeerLane } from './peer-lane.ts';

/** The approximate size of a message without entries. */
const messageBytes = 64;

export interface PeerLinkOptions {
  readonly self: Self;
  readonly peer: RaftPeer;
  readonly tls: () => ClientTls;
  readonly logger: Log;
  /** Called when an open stream breaks or is stopped. The latest writes may be lost. */
  readonly onLost: () => void;
  /** Called when a stream opens, with the latest leader term and committed entry that the peer knows. */
  readonly onMet?: ((certainty: Certainty) => void) | undefined;
  /**
   * Called when the lifeline (an idle connection to the peer) shows that the peer's process has exited. Its streams may
   * still look open.
   */
  readonly onEnded: () => void;
  /** Called when either lane's connection attempts start to be refused. */
  readonly onRefused: () => void;
  /** Called for forwarded proposals that were dropped from the queue before they were written. */
  readonly onDropped: (forward: Forward) => void;
  readonly onRemoved: (configurationIndex: number) => void;
  readonly onReplaced?: ((configurationIndex: number) => void) | undefined;
}

export class PeerLink {
  readonly peer: RaftPeer;
  readonly #stop = new AbortController();
  readonly #urgent: PeerLane;
  readonly #bulk: PeerLane;
  readonly #onEnded: () => void;
  #lifeline: LifelineWatch | undefined;

  constructor(options: PeerLinkOptions) {
    this.peer = options.peer;
    this.#onEnded = options.onEnded;
    const onOpen = (lifelinePort: number, certainty: Certainty) => {
      this.#watch(lifelinePort);
      options.onMet?.(certainty);
    };
    this.#urgent = new PeerLane({ ...options, onOpen, lane: 'urgent' });
    this.#bulk = new PeerLane({ ...options, onOpen, lane: 'bulk' });
  }

  send(messages: readonly Message[]): void {
    for (const message of messages) {
      let bytes = messageBytes;
      for (const entry of message.entries) bytes += encodedBytes(entry);
      (message.type === 'append' ? this.#bulk : this.#urgent).send({ message }, bytes);
    }
  }

  /** Writes as many of the queued messages as the streams accept. */
  flush(): void {
    this.#bulk.flush();
    this.#urgent.flush();
  }

  /** Returns false if the forward was certainly not sent. */
  forward(forward: Forward): boolean {
    let bytes = messageBytes;
    for (const proposal of forward.proposals) bytes += encodedBytes(proposal);
    return this.#bulk.send({ forward }, bytes);
  }

  refuse(refusal: ForwardRefusal): void {
    this.#urgent.send({ refusal }, messageBytes);
  }

  get down(): LinkState['down'] {
    return this.#bulk.down ?? this.#urgent.down;
  }

  /** Whether entries are queued faster than the peer reads them. */
  get busy(): boolean {
    return this.#bulk.busy;
  }

  /** Whether both lanes are closed and their last connection attempts were refused. */
  get refused(): boolean {
    return this.#urgent.refused && this.#bulk.refused;
  }

  /**
   * Skips the backoff delay of each lane that is waiting to reconnect. Called when the peer has shown that it is up.
   */
  wake(): void {
    this.#urgent.wake();
    this.#bulk.wake();
  }

  /** Aborted when the link is stopped. */
  get signal(): AbortSignal {
    return this.#stop.signal;
  }

  stop(): void {
    this.#stop.abort();
    this.#urgent.stop();
    this.#bulk.stop();
    this.#lifeline?.stop();
  }

  #watch(port: number): void {
    if (this.#lifeline?.port === port && this.#lifeline.watching) return;
    this.#lifeline?.stop();
    const { host } = splitTarget(this.peer.address);
    this.#lifeline = port === 0 ? undefined : new LifelineWatch(host, port, this.#onEnded);
  }
}
