/**
 * The Raft thread: drives the node loop with timers and the API thread's messages. Once started, it never waits for the
 * API thread, so a long task there delays no heartbeat. A leader whose API thread or disk stalls tries to transfer
 * leadership.
 *  The disk and the network are injected, by worker.ts or by the simulator.
 */
import { Prng } from '../lib/prng.ts';
import { CommittedOutbox } from './committed-outbox.ts';
import { emptyConfiguration, initialConfiguration } from './core/configuration.ts';
import type { Configuration, Entry } from './core/types.ts';
import { decodePack, encodePack } from './entry-codec.ts';
import { applicationStallMs } from './hand-over.ts';
import { assessHealth, type LinkState } from './health.ts';
import { type LogStorage, StorageError } from './log-storage.ts';
import { type Application, NodeLoop, type NodeLoopOptions, type Transport } from './node.ts';
import { Silence } from './silence.ts';
import { removeOtherSnapshots, removeUnknownSnapshots } from './snapshot-file.ts';
import type { FromWorker, Log, ToWorker, WorkerData } from './thread-messages.ts';
import type { GrpcTransportOptions } from './transport/grpc-transport.ts';
import type { Stranger } from './types.ts';

const tickMs = 10;
/**
 * After a process pause, at most this many ticks are replayed, so that queued peer messages are handled before the
 * election timeout expires.
 */
const maxCatchUpTicks = 3;
const pingIntervalMs = 250;
/**
 * How long a starting member waits for silent peers before it takes part in elections. Running peers respond within a
 * few round trips.
 */
const introductionMs = 1_000;

/** The subset of MessagePort that is used to talk to the API thread. */
export interface ApiPort {
  postMessage(message: FromWorker): void;
  postMessage(message: FromWorker, transfer: ArrayBuffer[]): void;
  on(event: 'message', listener: (message: ToWorker) => void): unknown;
  off(event: 'message', listener: (message: ToWorker) => void): unknown;
}

/** The transport's callbacks into the Raft thread. */
export type TransportEvents = Required<
  Pick<
    GrpcTransportOptions,
    'onReceived' | 'certainty' | 'onPeerMet' | 'onPeerLost' | 'onPeerGone' | 'onRemoved' | 'onReplaced' | 'onCorrupt'
  >
>;

export interface ThreadTransport extends Transport {
  readonly receivedBytes: number;
  links(): LinkState[];
  strangers(): Stranger[];
}

export interface ThreadHost<Network extends ThreadTransport> {
  readonly port: ApiPort;
  readonly storage: LogStorage;
  readonly createTransport: (events: TransportEvents) => Network;
  /** Terminates the thread with this error. */
  readonly fail: (error: Error) => void;
  /** Overrides for the simulator. */
  readonly tuning?: Pick<NodeLoopOptions, 'limits' | 'introductionMs'>;
}

/**
 * Must complete before a {@link RaftThread} is created. Removes stray snapshot files, and resolves when the API thread
 * has restored the log's snapshot, if there is one.
 */
export async function restoreApplication(port: ApiPort, options: WorkerData, storage: LogStorage): Promise<void> {
  const snapshot = storage.snapshot();
  await removeUnknownSnapshots(options.dataDir, snapshot);
  const commitIndex = Math.max(storage.hardState().commit, snapshot.index);
  const configuration = snapshot.configuration ?? firstConfiguration(options);
  await new Promise<void>((resolve) => {
    const listener = ({ type }: ToWorker) => {
      if (type !== 'restored') return;
      port.off('message', listener);
      resolve();
    };
    port.on('message', listener);
    port.postMessage({ type: 'opened', snapshot, commitIndex, configuration });
  });
}

function firstConfiguration({ join, members }: WorkerData): Configuration {
  return join ? emptyConfiguration : initialConfiguration(members);
}

export class RaftThread<Network extends ThreadTransport> {
  readonly loop: NodeLoop;
  readonly transport: Network;
  readonly #port: ApiPort;
  readonly #log: Log;
  readonly #silence = new Silence(pingIntervalMs, performance.now());
  #timers: NodeJS.Timeout[] = [];
  #lastTickMs = 0;
  #stallMs = applicationStallMs(0);

  constructor(options: WorkerData, { port, storage, createTransport, fail, tuning }: ThreadHost<Network>) {
    const { memberId, dataDir, origin } = options;
    this.#port = port;
    this.#log = portLog(port);
    this.transport = createTransport(this.#transportEvents(options, fail));
    this.loop = new NodeLoop({
      memberId,
      configuration: firstConfiguration(options),
      autopilotStableMs: options.autopilotStableMs,
      tickMs,
      heartbeatIntervalMs: options.heartbeatIntervalMs ?? 50,
      electionTimeoutMs: options.electionTimeoutMs ?? [150, 300],
      introductionMs,
      keptEntries: options.keptEntries ?? 5_000,
      origin,
      prng: new Prng(origin % 2 ** 32),
      storage,
      transport: this.transport,
      application: portApplication(
        port,
        (entries) => this.loop.core.role === 'leader' || entries.some((entry) => entry.origin === origin),
      ),
      nowMs: () => performance.now(),
      schedule: turnScheduler(),
      later: (callback, delayMs) => setTimeout(callback, delayMs),
      onSnapshotsUnused: () => {
        removeOtherSnapshots(dataDir, storage.snapshot()).catch((error: Error) =>
          this.#log.warn({ reason: error.message }, 'old snapshots could not be removed'),
        );
      },
      ...tuning,
    });
    port.on('message', (message) => this.#receive(message));
  }

  /** To be called once the transport listens. */
  start(): void {
    this.#lastTickMs = performance.now();
    this.#silence.answered();
    this.#timers = [setInterval(() => this.#tick(), tickMs), setInterval(() => this.#ping(), pingIntervalMs)];
    this.#port.postMessage({ type: 'listening' });
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
    this.loop.stop();
  }

  #tick(): void {
    const { loop } = this;
    const dueTicks = Math.floor((performance.now() - this.#lastTickMs) / tickMs);
    this.#lastTickMs += dueTicks * tickMs;
    const { role, leaderId, term } = loop.core;
    for (let count = 0; count < Math.min(dueTicks, maxCatchUpTicks); count++) loop.tick();
    if (loop.core.role === role) return;
    // `lateMs` shows whether the cause was a delay of this thread rather than of its peers.
    const fields = { term, lateMs: (dueTicks - 1) * tickMs };
    if (role === 'leader')
      this.#log.warn(
        fields,
        'stepped down as leader: no quorum responds to heartbeats, or no quorum stores new entries',
      );
    else if (role === 'follower')
      this.#log.info({ ...fields, leaderId }, 'no leader was heard from in time: starting an election');
  }

  #ping(): void {
    this.#port.postMessage({ type: 'ping', health: assessHealth(this.loop.measurements(), this.transport.links()) });
    const { core } = this.loop;
    const { transferring } = core;
    const stalled = this.loop.checkProgress(this.#silence.asked(performance.now()), this.#stallMs);
    if (stalled && core.transferring && !transferring)
      this.#log.error({ stalled }, "this leader's API thread or disk is stalled: transferring leadership");
  }

  #receive(message: ToWorker): void {
    const { loop, transport } = this;
    const port = this.#port;
    switch (message.type) {
      case 'propose': {
        const nowMs = performance.now();
        const proposed = decodePack(new Uint8Array(message.pack));
        loop.propose(
          proposed.map((one, position) => ({ proposed: one, deadlineMs: nowMs + message.timeoutsMs[position]! })),
        );
        break;
      }
      case 'read':
        loop.read({ requestId: message.requestId, deadlineMs: performance.now() + message.timeoutMs });
        break;
      case 'applied':
        loop.applied(message.index);
        break;
      case 'restored':
        loop.restored(message.index);
        break;
      case 'snapshot-taken':
        loop.snapshotTaken(message.snapshot);
        break;
      case 'forget':
        loop.forget(message.index, (ok) => port.postMessage({ type: 'forgotten', requestId: message.requestId, ok }));
        break;
      case 'transfer': {
        const begun = loop.transferLeadership(message.target);
        port.postMessage({ type: 'transfer-begun', requestId: message.requestId, begun });
        break;
      }
      case 'status':
        port.postMessage({
          type: 'status',
          requestId: message.requestId,
          status: { ...loop.status(), receivedBytes: transport.receivedBytes, strangers: transport.strangers() },
        });
        break;
      case 'pong':
        this.#stallMs = applicationStallMs(message.stateBytes ?? 0, message.heapBytes);
        this.#silence.answered();
        break;
      case 'refuse':
      case 'stop':
        // The host handles these messages, because it owns the disk and the network.
        break;
    }
  }

  #transportEvents({ memberId, dataDir }: WorkerData, fail: (error: Error) => void): TransportEvents {
    return {
      onReceived: (from, { messages, forwards, refusals }) => {
        try {
          this.loop.receive(messages);
          for (const forward of forwards) this.loop.receiveForward(from, forward);
          for (const refusal of refusals) this.loop.receiveRefusal(refusal);
        } catch (error) {
          // Fails the thread. Throwing would only close the stream, which is not at fault and would reconnect forever.
          fail(error as Error);
        }
      },
      certainty: () => this.loop.core.certainty,
      onPeerMet: (id, certainty) => this.loop.peerMet(id, certainty),
      onPeerLost: (id) => this.loop.peerLost(id),
      onPeerGone: (id) => this.loop.peerGone(id),
      onRemoved: (configurationIndex) => this.loop.removed(configurationIndex),
      onReplaced: (configurationIndex) =>
        fail(
          new StorageError(
            'replaced',
            `member ${memberId} was added to the cluster again with a data directory other than ${dataDir}, as of log entry ${configurationIndex}`,
          ),
        ),
      onCorrupt: fail,
    };
  }
}

export function portLog(port: ApiPort): Log {
  const write = (level: keyof Log) => (fields: object, message: string) =>
    port.postMessage({ type: 'log', level, fields, message });
  return { info: write('info'), warn: write('warn'), error: write('error') };
}

function portApplication(port: ApiPort, isAwaited: (entries: readonly Entry[]) => boolean): Application {
  const outbox = new CommittedOutbox({
    tell(entries) {
      const pack = encodePack(entries).buffer;
      port.postMessage({ type: 'committed', pack }, [pack]);
    },
    isAwaited,
    nowMs: () => performance.now(),
    later: (callback, delayMs) => setTimeout(callback, delayMs),
  });
  const inOrder = (message: FromWorker) => {
    outbox.flush();
    port.postMessage(message);
  };
  return {
    committed: (entries) => outbox.add(entries),
    restore: (snapshot) => inOrder({ type: 'restore', snapshot }),
    proposalsFailed: (failures) => inOrder({ type: 'failed', failures }),
    readsReady: (reads, index) =>
      inOrder({ type: 'reads-ready', requestIds: reads.map((read) => read.requestId), index }),
    readsFailed: (reads, message) =>
      inOrder({ type: 'reads-failed', requestIds: reads.map((read) => read.requestId), message }),
    leadership: (term, leaderId) => inOrder({ type: 'leadership', term, leaderId }),
    removed: () => inOrder({ type: 'removed' }),
  };
}

/**
 * Runs the first callback of an event loop turn as a microtask, because it is often the only one. Later callbacks wait
 * for the end of the turn, so that their work is batched.
 */
function turnScheduler(): (callback: () => void) => void {
  let begun = false;
  const ended = () => {
    begun = false;
  };
  return (callback) => {
    if (begun) {
      setImmediate(callback);
      return;
    }
    begun = true;
    setImmediate(ended);
    queueMicrotask(callback);
  };
}
