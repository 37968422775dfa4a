/**
 * Entry file of the Raft thread: gives raft-thread.ts the real disk and network.
 *
 * Errors that reach the top end the thread; the API thread then ends the process.
 */
import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { assert } from '../lib/assert.ts';
import { type LifelineEnd, tieLifeline } from '../lib/cluster-protocol/lifeline.ts';
import { useSmallPools } from '../lib/runtime-tuning/buffer-pool.ts';
import { makeThreadUrgent } from '../lib/runtime-tuning/thread-priority.ts';
import { portLog, RaftThread, restoreApplication } from './raft-thread.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';
import { defaultScrubBytesPerSecond, Scrubber, scrubPauseMs } from './scrubber.ts';
import type { Log, ToWorker, WorkerData } from './thread-messages.ts';
import { GrpcTransport } from './transport/grpc-transport.ts';

/** Long enough for everything that a start loads to have been loaded. */
const compileCacheDelayMs = 5_000;
/** Of a process before this one that was killed and still waits for its disk. */
const inUseTimeoutMs = 30_000;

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
  const { clusterId, memberId, members, dataDir, listen, tls } = options;
  const log = portLog(port);
  const storage = await RocksLogStorage.open(
    join(dataDir, 'log'),
    { clusterId, memberId },
    { inUseTimeoutMs, writerUrl: options.logWriterHref === undefined ? undefined : new URL(options.logWriterHref) },
  );
  await restoreApplication(port, options, storage);
  const lifelinePort = options.lifeline && (await tied(options.lifeline, log));
  const thread = new RaftThread(options, {
    port,
    storage,
    fail: endThread,
    createTransport: (events) =>
      new GrpcTransport({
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
        ...events,
      }),
  });
  const scrubber = new Scrubber({
    log: storage,
    dataDir,
    bytesPerSecond: defaultScrubBytesPerSecond,
    pauseMs: options.scrubPauseMs ?? scrubPauseMs,
    onDamage: endThread,
  });
  const stop = async (downgrade: boolean | undefined) => {
    scrubber.stop();
    thread.stop();
    thread.transport.stop();
    port.close();
    await storage.close({ downgrade });
    // Ends this thread only; a connection that is still being made must not keep it.
    process.exit(0);
  };

  port.on('message', (message: ToWorker) => {
    if (message.type === 'stop') stop(message.downgradeLog).catch(endThread);
    else if (message.type === 'refuse') thread.transport.refusePeers(message.removed, message.durationMs);
  });

  await thread.transport.start(listen.host, listen.port);
  // By now the threads that others need are there: a new one takes after the thread that begins it.
  makeThreadUrgent();
  useSmallPools();
  // What was read from Node's compile cache stays in memory until then; each thread has its own.
  setTimeout(() => flushCompileCache(), compileCacheDelayMs).unref();
  thread.start();
}

assert(parentPort, 'worker.ts runs as a worker thread only');
await run(parentPort, workerData as WorkerData);
