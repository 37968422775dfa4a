/**
 * The connection to one master. When there is none, a plain TCP connection is tried first and given up soon, and only then a channel is
 * made, always a new one: a channel that began to connect while the network was cut would wait for its next SYN long after the
 * network is back. A master that is merely slow has more time for its part.
 *
 * Many hollow nodes are one process, and all begin at the same moment. If all shook hands at once all would be late, give up and begin again: so only some
 * do at a time, and giving up costs nothing before it is one's turn.
 */
import * as grpc from '@grpc/grpc-js';
import { DispatcherService } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Clock } from '../../lib/clock.ts';
import { GrpcClient } from '../../lib/grpc/service.ts';
import { reach } from './reach.ts';

export type DispatcherClient = GrpcClient<typeof DispatcherService>;

/** One SYN may be lost: the second goes out after 1 s. */
export const REACH_TIMEOUT_MS = 2_000;
const HANDSHAKE_TIMEOUT_MS = 5_000;
const HANDSHAKES_AT_ONCE = 40;
/** Of all nodes in this process, by the master's address. */
const handshakes = new Map<string, Semaphore>();

/** Finds a master that vanished without a word within about 8 s. */
const CHANNEL_OPTIONS: grpc.ClientOptions = {
  'grpc.keepalive_time_ms': 5_000,
  'grpc.keepalive_timeout_ms': 3_000,
  'grpc.max_receive_message_length': 64 * 1024 * 1024,
  'grpc.use_local_subchannel_pool': 1,
};

export class MasterChannel {
  readonly #address: string;
  readonly #credentials: grpc.ChannelCredentials;
  readonly #clock: Clock;
  readonly #abort = new AbortController();
  #client: DispatcherClient | undefined;
  #attempt: Promise<DispatcherClient> | undefined;

  constructor(address: string, credentials: grpc.ChannelCredentials, clock: Clock) {
    this.#address = address;
    this.#credentials = credentials;
    this.#clock = clock;
  }

  /** A client that is connected. Calls that come together share one attempt. @throws Error when the master cannot be reached */
  connect(): Promise<DispatcherClient> {
    this.#attempt ??= this.#connect().finally(() => {
      this.#attempt = undefined;
    });
    return this.#attempt;
  }

  /** The master takes no notice of what comes through this client: the next one gets a connection of its own. */
  distrust(client: DispatcherClient): void {
    if (this.#client !== client) return;
    this.#client = undefined;
    client.close();
  }

  close(): void {
    this.#abort.abort();
    this.#client?.close();
    this.#client = undefined;
  }

  async #connect(): Promise<DispatcherClient> {
    if (this.#client?.state === grpc.connectivityState.READY) return this.#client;
    const address = this.#address;
    const turns = handshakes.get(address) ?? new Semaphore(HANDSHAKES_AT_ONCE);
    handshakes.set(address, turns);
    const patience = new AbortController();
    const cancel = this.#clock.setTimer(HANDSHAKE_TIMEOUT_MS, () =>
      patience.abort(new Error(`too many nodes of this process are connecting to ${address}`)),
    );
    const signal = AbortSignal.any([this.#abort.signal, patience.signal]);
    return turns.run(() => {
      cancel();
      return this.#shakeHands();
    }, signal);
  }

  async #shakeHands(): Promise<DispatcherClient> {
    const { signal } = this.#abort;
    await reach(this.#address, REACH_TIMEOUT_MS, this.#clock, signal);
    signal.throwIfAborted();
    this.#client?.close();
    const client = new GrpcClient(DispatcherService, this.#address, this.#credentials, CHANNEL_OPTIONS);
    this.#client = client;
    await client.ready(HANDSHAKE_TIMEOUT_MS);
    return client;
  }
}
