/**
 * The entry file of the Raft thread. It runs raft-thread.ts with the real disk and network.
 *
 * An uncaught error terminates the thread, and the API thread then exits the process.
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

/** The delay before the compile cache is flushed, long enough for all startup code to be loaded. */
const compileCacheDelayMs = 5_000;
/** How long to wait for the log's lock, which a killed predecessor holds until its disk I/O completes. */
const inUseTimeoutMs = 30_000;

/** Throws the error uncaught, which terminates this thread and reports it to the API thread. */
function endThread(error: Error): void {
  setImmediate(() => {
    throw error;
  });
}

/**
 * Makes the lifeline, through which peers detect this process's exit, depend on this thread too. Returns its port, or
 * undefined on failure.
 */
async function tied({ port, descriptor }: LifelineEnd, log: Log): Promise<number | undefined> {
  try {
    await tieLifeline(descriptor);
    return port;
  } catch (error) {
    log.warn(
      { reason: String(error) },
      'cannot set up the exit-detection socket (lifeline): other masters will take longer to notice if this process exits',
    );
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
    // In a worker, `process.exit` ends only the thread. It is needed because a pending connection attempt would keep
    // the thread alive.
    process.exit(0);
  };

  port.on('message', (message: ToWorker) => {
    if (message.type === 'stop') stop(message.downgradeLog).catch(endThread);
    else if (message.type === 'refuse') thread.transport.refusePeers(message.removed, message.durationMs);
  });

  await thread.transport.start(listen.host, listen.port);
  // Raise the priority only now that the helper threads exist, because a new thread inherits its creator's priority.
  makeThreadUrgent();
  useSmallPools();
  // Data read from Node's compile cache stays in memory until it is flushed, separately in each thread.
  setTimeout(() => flushCompileCache(), compileCacheDelayMs).unref();
  thread.start();
}

assert(parentPort, 'worker.ts must be run as a worker thread');
await run(parentPort, workerData as WorkerData);
