/**
 * A TCP connection between two processes: ordered, and retransmitted across a partition. It is reset when one process
 * dies. After a power failure, the other end notices only when its data reaches the rebooted machine.
 */
import { ApiError } from '../../../src/api/status.ts';
import type { Lane } from '../../runtime/lane.ts';
import { currentHost, type Host, sleep } from './host.ts';

const retransmitMs = 700;
const connectTimeoutMs = 2_000;

interface End {
  readonly host: Host;
  readonly lane: Lane;
  /** The messages that this end has sent and that the other end has not received yet. */
  readonly unsent: (() => void)[];
  readonly resetListeners: Set<() => void>;
  isClosed: boolean;
}

export class Connection {
  readonly client: Host;
  readonly server: Host;
  readonly #ends: readonly [End, End];

  private constructor(client: Host, server: Host) {
    this.client = client;
    this.server = server;
    const endOf = (host: Host): End => {
      host.connections.add(this);
      return { host, lane: host.lane!, unsent: [], resetListeners: new Set(), isClosed: false };
    };
    this.#ends = [endOf(client), endOf(server)];
  }

  /**
   * Connects the current simulated process to the process on `server`.
   *
   * @throws ApiError ServiceUnavailable if `server` is unreachable or runs no process
   */
  static async open(server: Host): Promise<Connection> {
    const client = currentHost();
    const isReachable = server.isPowered && !client.world.isCut(client, server);
    await sleep(isReachable ? 1 : connectTimeoutMs);
    if (!isReachable || !server.lane) throw new ApiError('ServiceUnavailable', `cannot connect to ${server.name}`);
    return new Connection(client, server);
  }

  get isOpenAtClient(): boolean {
    return !this.#ends[0].isClosed;
  }

  /** Runs `arrive` in the process at the other end. */
  send(from: Host, arrive: () => void): void {
    const [sender, receiver] = this.#endsOf(from);
    if (sender.isClosed) return;
    if (sender.unsent.push(arrive) === 1) this.#transmit(sender, receiver, from.world.prng.integer(1, 3));
  }

  /** Returns a function that removes the listener. */
  onReset(host: Host, listener: () => void): () => void {
    const { resetListeners } = this.#endsOf(host)[0];
    resetListeners.add(listener);
    return () => resetListeners.delete(listener);
  }

  close(host: Host): void {
    const [own, other] = this.#endsOf(host);
    if (host.isPowered) this.send(host, () => this.#reset(other));
    else own.unsent.length = 0;
    this.#reset(own);
  }

  #reset(end: End): void {
    if (end.isClosed) return;
    end.isClosed = true;
    end.host.connections.delete(this);
    for (const listener of end.resetListeners) end.lane.at(0, listener);
  }

  #endsOf(host: Host): readonly [own: End, other: End] {
    const [client, server] = this.#ends;
    return host === client.host ? [client, server] : [server, client];
  }

  #transmit(sender: End, receiver: End, delayMs: number): void {
    const { world } = sender.host;
    world.events.at(delayMs, () => {
      if (sender.isClosed && receiver.isClosed) return;
      if (!receiver.host.isPowered || world.isCut(sender.host, receiver.host))
        this.#transmit(sender, receiver, retransmitMs);
      else if (receiver.isClosed) this.#reset(sender);
      else for (const arrive of sender.unsent.splice(0)) receiver.lane.enter(arrive);
    });
  }
}

/**
 * Runs `work` in the process on `server`.
 *
 * @throws the error of `work`, or ApiError if no response arrives
 */
export async function request<T>(server: Host, timeoutMs: number, work: () => Promise<T>): Promise<T> {
  const connection = await Connection.open(server);
  const { client } = connection;
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const timer = setTimeout(() => reject(new ApiError('Timeout', `${server.name} does not respond`)), timeoutMs);
  connection.onReset(client, () => reject(new ApiError('ServiceUnavailable', `${server.name} reset the connection`)));
  connection.send(client, () => {
    work().then(
      (value) => connection.send(server, () => resolve(value)),
      (error: unknown) => connection.send(server, () => reject(error)),
    );
  });
  return promise.finally(() => {
    clearTimeout(timer);
    connection.close(client);
  });
}
