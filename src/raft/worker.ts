/**
 * The Raft thread: disk, network and timers around the node loop. It never waits for the API thread, so a long task there delays no
 * heartbeat; but a leader whose API thread or disk stops making progress gives leadership away.
 *
 * Errors that reach the top end the thread; the API thread then ends the process.
 */
import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { assert } from '../lib/assert.ts';
import { collectBuffers, useSmallPools } from '../lib/buffer-garbage.ts';
import { type LifelineEnd, tieLifeline } from '../lib/lifeline.ts';
import { makeThreadUrgent } from '../lib/priority.ts';
import { Prng } from '../lib/prng.ts';
import { CommittedOutbox } from './committed-outbox.ts';
import { emptyConfiguration, initialConfiguration } from './core/configuration.ts';
import type { Entry } from './core/types.ts';
import { decodePack, encodePack } from './entry-codec.ts';
import { StorageError } from './log-storage.ts';
import { type Application, NodeLoop } from './node.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';
import { defaultScrubBytesPerSecond, Scrubber, scrubPauseMs } from './scrubber.ts';
import { Silence } from './silence.ts';
import { removeOtherSnapshots, removeUnknownSnapshots } from './snapshot-file.ts';
import type { FromWorker, Log, ToWorker, WorkerData } from './thread-messages.ts';
import { GrpcTransport } from './transport/grpc-transport.ts';

const tickMs = 10;
/** After a pause of this process at most this many ticks are made up for, so that what peers sent meanwhile is seen first. */
const maxCatchUpTicks = 3;
const pingIntervalMs = 250;
/** So long after its start a member waits for others that do not answer, before it takes part in elections. Those that run answer within a few round trips. */
const introductionMs = 1_000;
/** Long enough for everything that a start loads to have been loaded. */
const compileCacheDelayMs = 5_000;
/** Of a process before this one that was killed and still waits for its disk. */
const inUseTimeoutMs = 30_000;
/** A leader whose API thread is silent for this long, while this thread runs, gives leadership away. */
const apiStallMs = 2_000;

function post(port: MessagePort, message: FromWorker, transfer: ArrayBuffer[] = []): void {
  port.postMessage(message, transfer);
}

function portLog(port: MessagePort): Log {
  const write = (level: keyof Log) => (fields: object, message: string) =>
    post(port, { type: 'log', level, fields, message });
  return { info: write('info'), warn: write('warn'), error: write('error') };
}

function portApplication(port: MessagePort, isAwaited: (entries: readonly Entry[]) => boolean): Application {
  const outbox = new CommittedOutbox({
    tell(entries) {
      const pack = encodePack(entries).buffer;
      post(port, { type: 'committed', pack }, [pack]);
    },
    isAwaited,
    nowMs: () => performance.now(),
    later: (callback, delayMs) => setTimeout(callback, delayMs),
  });
  const inOrder = (message: FromWorker) => {
    outbox.flush();
    post(port, message);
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

/** Resolves with the first message of that type; what comes before belongs to nobody yet. */
function firstMessage(port: MessagePort, type: ToWorker['type']): Promise<void> {
  return new Promise((resolve) => {
    const listener = (message: ToWorker) => {
      if (message.type !== type) return;
      port.off('message', listener);
      resolve();
    };
    port.on('message', listener);
  });
}

/** What a turn of the event loop brings first is dealt with at once: often it is all. What comes after it in the same turn waits for the turn's end. */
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

/** The error reaches the top, and with it the API thread. */
function endThread(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}

/** Its port. */
async function tied({ port, descriptor }: LifelineEnd, log: Log): Promise<number | undefined> {
  try {
    await tieLifeline(descriptor);
    return port;
  } catch (error) {
    log.warn({ reason: String(error) }, 'no lifeline: peers will notice the end of this process later');
    return undefined;
  }
}

async function run(port: MessagePort, options: WorkerData): Promise<void> {
  const { clusterId, memberId, members, dataDir, listen, tls, origin } = options;
  const log = portLog(port);
  const storage = await RocksLogStorage.open(
    join(dataDir, 'log'),
    { clusterId, memberId },
    { inUseTimeoutMs, writerUrl: options.logWriterHref === undefined ? undefined : new URL(options.logWriterHref) },
  );
  await removeUnknownSnapshots(dataDir, storage.snapshot());
  const ready = firstMessage(port, 'restored');
  const commitIndex = Math.max(storage.hardState().commit, storage.snapshot().index);
  const initial = options.join ? emptyConfiguration : initialConfiguration(members);
  const configuration = storage.snapshot().configuration ?? initial;
  post(port, { type: 'opened', snapshot: storage.snapshot(), commitIndex, configuration });
  await ready;

  const cleanUp = () => {
    removeOtherSnapshots(dataDir, storage.snapshot()).catch((error: Error) =>
      log.warn({ reason: error.message }, 'old snapshots could not be removed'),
    );
  };
  const lifelinePort = options.lifeline && (await tied(options.lifeline, log));
  const transport = new GrpcTransport({
    clusterId,
    memberId,
    self: {
      ...(members.find(({ id }) => id === memberId) ?? {
        name: `member ${memberId}`,
        address: `${listen.host}:${listen.port}`,
      }),
      ...(options.disk !== undefined && { disk: options.disk }),
    },
    tls,
    dataDir,
    snapshotBytesPerSecond: options.snapshotBytesPerSecond,
    lifelinePort,
    logger: log,
    onReceived: (from, { messages, forwards, refusals }) => {
      try {
        loop.receive(messages);
        for (const forward of forwards) loop.receiveForward(from, forward);
        for (const refusal of refusals) loop.receiveRefusal(refusal);
      } catch (error) {
        // Not the stream's fault: it would only be opened again, and again.
        endThread(error as Error);
      }
    },
    certainty: () => loop.core.certainty,
    onPeerMet: (id, certainty) => loop.peerMet(id, certainty),
    onPeerLost: (id) => loop.peerLost(id),
    onPeerGone: (id) => loop.peerGone(id),
    onRemoved: (configurationIndex) => loop.removed(configurationIndex),
    onReplaced: (configurationIndex) =>
      endThread(
        new StorageError(
          'replaced',
          `member ${memberId} has been taken in anew, with another disk than ${dataDir}, since entry ${configurationIndex}`,
        ),
      ),
    onCorrupt: endThread,
  });
  const loop = new NodeLoop({
    memberId,
    configuration: initial,
    autopilotStableMs: options.autopilotStableMs,
    tickMs,
    heartbeatIntervalMs: options.heartbeatIntervalMs ?? 50,
    electionTimeoutMs: options.electionTimeoutMs ?? [150, 300],
    introductionMs,
    keptEntries: options.keptEntries ?? 5_000,
    origin,
    prng: new Prng(origin % 2 ** 32),
    storage,
    transport,
    application: portApplication(
      port,
      (entries) => loop.core.role === 'leader' || entries.some((entry) => entry.origin === origin),
    ),
    nowMs: () => performance.now(),
    schedule: turnScheduler(),
    later: (callback, delayMs) => setTimeout(callback, delayMs),
    onSnapshotsUnused: cleanUp,
  });
  const scrubber = new Scrubber({
    log: storage,
    dataDir,
    bytesPerSecond: defaultScrubBytesPerSecond,
    pauseMs: options.scrubPauseMs ?? scrubPauseMs,
    onDamage: endThread,
  });
  const silence = new Silence(pingIntervalMs, performance.now());
  let ticker: NodeJS.Timeout | undefined;
  let pinger: NodeJS.Timeout | undefined;
  const stop = async () => {
    clearInterval(ticker);
    clearInterval(pinger);
    scrubber.stop();
    loop.stop();
    transport.stop();
    port.close();
    await storage.close();
    // Ends this thread only; a connection that is still being made must not keep it.
    process.exit(0);
  };

  port.on('message', (message: ToWorker) => {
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
        loop.forget(message.index, (ok) => post(port, { type: 'forgotten', requestId: message.requestId, ok }));
        break;
      case 'transfer': {
        const begun = loop.transferLeadership(message.target);
        post(port, { type: 'transfer-begun', requestId: message.requestId, begun });
        break;
      }
      case 'status':
        post(port, {
          type: 'status',
          requestId: message.requestId,
          status: { ...loop.status(), receivedBytes: transport.receivedBytes, strangers: transport.strangers() },
        });
        break;
      case 'pong':
        silence.answered();
        break;
      case 'stop':
        stop().catch((error: unknown) => setImmediate(() => Promise.reject(error)));
        break;
    }
  });

  await transport.start(listen.host, listen.port);
  // By now the threads that others need are there: a new one takes after the thread that begins it.
  makeThreadUrgent();
  let lastTickMs = performance.now();
  ticker = setInterval(() => {
    const dueTicks = Math.floor((performance.now() - lastTickMs) / tickMs);
    lastTickMs += dueTicks * tickMs;
    const { role, leaderId, term } = loop.core;
    for (let count = 0; count < Math.min(dueTicks, maxCatchUpTicks); count++) loop.tick();
    if (loop.core.role === role) return;
    // How late this thread was says whose fault it is.
    const fields = { term, lateMs: (dueTicks - 1) * tickMs };
    if (role === 'leader') log.warn(fields, 'no majority has answered for too long: no longer the leader');
    else if (role === 'follower') log.info({ ...fields, leaderId }, 'the leader is silent: standing for election');
  }, tickMs);
  silence.answered();
  pinger = setInterval(() => {
    post(port, { type: 'ping' });
    const { core } = loop;
    const transferring = core.transferring;
    const stalled = loop.checkProgress(silence.asked(performance.now()), apiStallMs);
    if (stalled && core.transferring && !transferring)
      log.error({ stalled }, 'no progress on this leader: it gives leadership away');
  }, pingIntervalMs);
  useSmallPools();
  collectBuffers(8 * 2 ** 20, 1_000);
  // What was read from Node's compile cache stays in memory until then; each thread has its own.
  setTimeout(() => flushCompileCache(), compileCacheDelayMs).unref();
  post(port, { type: 'listening' });
}

assert(parentPort, 'worker.ts runs as a worker thread only');
await run(parentPort, workerData as WorkerData);
