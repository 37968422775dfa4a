/**
 * Serves one agent's session stream. After the agent's Hello, the master sends assignments and the agent sends
 * statuses. Requests are handled one at a time, so a node's status batches are written in arrival order, and stream
 * back-pressure slows an agent that reports too fast.
 */

import type { MessageInitShape } from '@bufbuild/protobuf';
import { type ServerDuplexStream, status } from '@grpc/grpc-js';
import type { Node } from '../api/generated/types/core-v1.ts';
import type { ApiClient } from '../client/types.ts';
import type {
  Hello,
  SessionRequest,
  SessionResponseSchema,
  StatusBatch,
} from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import type { Throttle } from '../lib/async/throttle.ts';
import { turnQueue } from '../lib/async/turn-queue.ts';
import type { Clock } from '../lib/clock.ts';
import type { RevokedIdentity } from '../lib/cluster-protocol/revoked-identity.ts';
import type { Logger } from '../lib/logger.ts';
import { AssignmentSender } from './assignment-sender.ts';
import type { AssignmentSource } from './assignment-source.ts';
import type { CatchUp } from './catch-up.ts';
import { DispatchError, toServiceError } from './dispatch-error.ts';
import { busyRestMs, heartbeatIntervalMs, helloTimeoutMs, maxBatchUpdates, sessionStartCost } from './limits.ts';
import { NodeStatusKeeper } from './node-status-keeper.ts';
import { StatusWriter } from './status-writer.ts';
import { writeToStream } from './write-to-stream.ts';

type Response = MessageInitShape<typeof SessionResponseSchema>;
export type SessionCall = ServerDuplexStream<SessionRequest, Response>;

export interface SessionOptions {
  readonly nodeName: string;
  readonly masterName: string;
  /** A client that writes with the node's identity. */
  readonly client: ApiClient;
  readonly source: AssignmentSource;
  readonly catchUp: CatchUp;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called on Hello, which makes this the node's current session. */
  onHello(session: Session): void;
  /** Called when a valid Hello or status batch arrives from the node. */
  onSeen(): void;
  /** Whether this master has heard from the node recently. */
  isHeard(): boolean;
  /** Whether this master is overloaded, so that status writes are throttled and the agent is asked to delay updates. */
  isBusy?(): boolean;
  /** The throttle that all sessions share while this master is busy. */
  readonly pace?: Throttle;
  /** Returns the masters' addresses for agents. Empty means unknown. */
  masters?(): readonly string[];
  /** Returns the same array until the list changes. Undefined means unknown. */
  revocations?(): readonly RevokedIdentity[] | undefined;
  onClose(session: Session): void;
}

export class Session {
  readonly nodeName: string;
  readonly #call: SessionCall;
  readonly #options: SessionOptions;
  readonly #abort = new AbortController();
  readonly #sender: AssignmentSender;
  readonly #nodeStatus: NodeStatusKeeper;
  readonly #writer: StatusWriter;
  #unsubscribe: (() => void)[] = [];
  #cancelHelloTimer: () => void;
  #greeted = false;
  #projectsCertificates = false;
  #isWelcome = false;
  #sentMasters = '';
  #sentRevocations: readonly RevokedIdentity[] | undefined;

  constructor(call: SessionCall, options: SessionOptions) {
    const { nodeName, source, client, clock, logger } = options;
    const { signal } = this.#abort;
    this.nodeName = nodeName;
    this.#call = call;
    this.#options = options;
    const writing = { client, source, nodeName, clock, logger, signal };
    this.#nodeStatus = new NodeStatusKeeper({ ...writing, isHeard: options.isHeard });
    this.#writer = new StatusWriter({ ...writing, nodeStatus: this.#nodeStatus });
    this.#sender = new AssignmentSender({
      nodeName,
      source: {
        get revision() {
          return source.revision;
        },
        ready: (signal) => source.ready(signal),
        resolve: (node, item) =>
          this.#projectsCertificates ? source.resolve(node, item) : source.resolveForOlderAgent(node, item),
      },
      signal,
      send: (changes, revision) =>
        this.#send({ message: { case: 'assignments', value: { changes, revision: BigInt(revision) } } }),
      fail: (error) => this.fail(error),
    });
    this.#cancelHelloTimer = clock.setTimer(helloTimeoutMs, () =>
      this.fail(new DispatchError(status.DEADLINE_EXCEEDED, `the agent sent no Hello within ${helloTimeoutMs} ms`)),
    );
    call.on('data', (request: SessionRequest) => {
      call.pause();
      this.#handle(request).then(
        () => call.resume(),
        (error: unknown) => this.fail(error),
      );
    });
    call.on('end', () => {
      this.#close();
      call.end();
    });
    call.on('cancelled', () => this.#close());
    call.on('error', () => this.#close());
  }

  /** Ends the stream with the gRPC status for `error`. */
  fail(error: unknown): void {
    if (this.#abort.signal.aborted) return;
    this.#close();
    const { code, details } = toServiceError(error);
    const level = code === status.INTERNAL ? 'error' : 'info';
    this.#options.logger[level]({ node: this.nodeName, code: status[code], err: error }, 'session ended');
    this.#call.emit('error', { code, details });
  }

  /** Called when the node is heard from again after a silence. */
  onReturn(): void {
    this.#nodeStatus.check();
  }

  /** Sends an idle agent the current revision, if it is newer than the last one sent. */
  progress(): void {
    this.#sender.progress();
  }

  /**
   * Sends the masters' addresses if they are known and differ from those last sent on this session. It sends nothing
   * before Welcome.
   */
  tellMasters(): void {
    const addresses = [...(this.#options.masters?.() ?? [])];
    const text = addresses.join();
    if (!this.#isWelcome || addresses.length === 0 || text === this.#sentMasters) return;
    this.#sentMasters = text;
    this.#send({ message: { case: 'masters', value: { addresses } } }).catch((error: unknown) => this.fail(error));
  }

  /**
   * Sends the list of revoked identities if it has changed. It waits for Welcome, because until then this master may be
   * behind the master that the agent used before.
   */
  tellRevocations(): void {
    const revoked = this.#options.revocations?.();
    if (!this.#isWelcome || !revoked || revoked === this.#sentRevocations) return;
    this.#sentRevocations = revoked;
    const entries = revoked.map(({ name, cutoffMs }) => ({ name, cutoffMs: BigInt(Math.floor(cutoffMs)) }));
    this.#send({ message: { case: 'revocations', value: { entries } } }).catch((error: unknown) => this.fail(error));
  }

  #close(): void {
    if (this.#abort.signal.aborted) return;
    this.#abort.abort();
    this.#cancelHelloTimer();
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#options.onClose(this);
  }

  async #handle(request: SessionRequest): Promise<void> {
    const { message } = request;
    if (message.case === 'hello') return this.#hello(message.value);
    if (message.case === 'statuses') return this.#statuses(message.value);
    throw new DispatchError(status.INVALID_ARGUMENT, 'the session request has no message that this master supports');
  }

  async #hello(hello: Hello): Promise<void> {
    if (this.#greeted)
      throw new DispatchError(status.INVALID_ARGUMENT, 'the agent sent a second Hello on the same stream');
    this.#greeted = true;
    this.#projectsCertificates = hello.projectsCertificates;
    this.#cancelHelloTimer();
    const { nodeName, logger, source, catchUp, masterName } = this.#options;
    const { signal } = this.#abort;
    const node = parseNode(hello.node, nodeName);
    this.#options.onHello(this);
    this.#options.onSeen();
    // Subscribe before reading, so that no change is missed in between.
    this.#unsubscribe = [
      source.subscribe(nodeName, (item) => this.#sender.touch(item)),
      source.subscribeNode(nodeName, () => this.#nodeStatus.check()),
    ];
    // Queue the session, because thousands of agents may connect at once. One that disconnects while waiting costs
    // nothing more.
    await turnQueue.enter('hellos', sessionStartCost, signal);
    if (signal.aborted) return;
    await Promise.all([this.#nodeStatus.register(node), catchUp.wait(signal)]);
    if (signal.aborted) return;
    const revision = Number(hello.resumeRevision);
    if (revision > 0) await source.heardOf(revision, signal);
    // Queue again, because all sessions that shared one catch-up read get here at the same time.
    await turnQueue.enter('welcomes', sessionStartCost, signal);
    if (signal.aborted) return;
    const resumed = revision > 0 ? source.touchedSince(nodeName, revision) : undefined;
    const full = resumed === undefined;
    const welcome = {
      master: masterName,
      heartbeatIntervalMs: BigInt(heartbeatIntervalMs),
      full,
      grantsVolumeLeases: true,
    };
    await this.#send({ message: { case: 'welcome', value: welcome } });
    this.#isWelcome = true;
    this.tellMasters();
    this.tellRevocations();
    logger.info({ node: nodeName, full, incarnation: hello.incarnation }, 'session began');
    this.#sender.begin(resumed ?? source.itemsOf(nodeName));
  }

  async #statuses(batch: StatusBatch): Promise<void> {
    if (!this.#greeted) throw new DispatchError(status.INVALID_ARGUMENT, 'the agent sent statuses before its Hello');
    if (batch.updates.length > maxBatchUpdates)
      throw new DispatchError(
        status.INVALID_ARGUMENT,
        `the status batch has ${batch.updates.length} updates, but the limit is ${maxBatchUpdates}`,
      );
    this.#options.onSeen();
    if (this.#options.isBusy?.()) await this.#options.pace?.turn();
    await turnQueue.enter('statuses', batch.updates.length, this.#abort.signal);
    // Drop the batch if the session has closed, because it could overwrite a newer status. The agent sends it again in
    // its next session.
    if (this.#abort.signal.aborted) return;
    const refusals = await this.#writer.write(batch);
    const restMs = BigInt(this.#options.isBusy?.() ? busyRestMs : 0);
    await this.#send({ message: { case: 'ack', value: { sequence: batch.sequence, refusals, restMs } } });
  }

  #send(response: Response): Promise<void> {
    return writeToStream(this.#call, response, this.#options.clock, this.#abort.signal);
  }
}

function parseNode(bytes: Uint8Array, nodeName: string): Node {
  let node: unknown;
  try {
    node = JSON.parse(Buffer.from(bytes).toString());
  } catch (error) {
    throw new DispatchError(status.INVALID_ARGUMENT, "the Node object in the agent's Hello is not valid JSON", {
      cause: error,
    });
  }
  if (typeof node !== 'object' || node === null || Array.isArray(node))
    throw new DispatchError(status.INVALID_ARGUMENT, "the Node in the agent's Hello is not a JSON object");
  const name = (node as Node).metadata?.name;
  if (name !== undefined && name !== nodeName)
    throw new DispatchError(
      status.PERMISSION_DENIED,
      `the certificate is for node "${nodeName}", but Hello names node "${name}"`,
    );
  return node as Node;
}
