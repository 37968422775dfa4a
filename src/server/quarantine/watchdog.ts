/**
 * The API thread's side of the watchdog (watchdog-thread.ts).
 *
 * Loops run in the API thread, where they share decoded objects and bulk write paths with the API server. A separate
 * thread would need a second copy of every cache, and would not contain every failure, since some failed allocations
 * abort the whole process. A master that a loop has blocked therefore reports the object and restarts in place. It does
 * not continue, because interrupted code may leave shared state half updated, whereas a restart is as safe as any
 * crash.
 */
import { once } from 'node:events';
import { getHeapStatistics } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { type Logger, lastWords } from '../../lib/logger.ts';
import { beginAnew } from '../../lib/process/program.ts';
import { isCorrupt } from '../repair/is-corrupt.ts';
import { interruptName } from './activity.ts';
import type { QuarantineRecord } from './record.ts';
import { describeError, isBug } from './repeated-errors.ts';
import type { WorkTracker } from './work-tracker.ts';

const reportTimeoutMs = 5_000;

interface Settings {
  readonly notesDir: string;
  readonly reporter: string;
  readonly tls: { readonly caFile: string; readonly certFile: string; readonly keyFile: string };
}

export interface WatchdogData extends Settings {
  readonly memory: SharedArrayBuffer;
  readonly heapLimitBytes: number;
}

type Verdict = { readonly verdict: QuarantineRecord };
export type ToWatchdog = Verdict | { readonly peers: readonly string[] };
export type FromWatchdog = Verdict | { readonly problem: string } | { readonly isReady: true };

export interface WatchdogOptions extends Settings {
  readonly tracker: WorkTracker;
  readonly logger: Logger;
  /**
   * Called if the loop finished with the object just after the verdict, so that the master continues without a restart.
   */
  onVerdict(record: QuarantineRecord): void;
}

export interface Watchdog {
  /** Resolves when the watchdog is sampling or has failed to start. Never rejects. */
  readonly started: Promise<unknown>;
  /** Sets the API addresses of the other masters. */
  setPeers(peers: readonly string[]): void;
  stop(): Promise<void>;
}

export function startWatchdog({ tracker, logger, onVerdict, ...settings }: WatchdogOptions): Watchdog {
  const { activity } = tracker;
  const heapLimitBytes = getHeapStatistics().heap_size_limit;
  const workerData: WatchdogData = { ...settings, memory: activity.memory, heapLimitBytes };
  const worker = new Worker(new URL('./watchdog-thread.ts', import.meta.url), { workerData, name: 'watchdog' });
  const send = (message: ToWatchdog) => worker.postMessage(message);
  worker.on('error', (err) =>
    logger.error({ err }, 'the watchdog has failed, so blocked control loops will not be detected'),
  );
  worker.on('message', (message: FromWatchdog) => {
    if ('verdict' in message) onVerdict(message.verdict);
    else if ('problem' in message)
      logger.warn(message, 'the watchdog could not sample the API thread or report an object that blocks it');
  });

  const restart = ({ subject, reason }: QuarantineRecord, reportsBefore: number, err: unknown): never => {
    lastWords(logger).error(
      { subject, reason, err },
      'an object blocked or crashed a control loop: quarantining the object and restarting this master',
    );
    activity.awaitReport(reportsBefore, reportTimeoutMs);
    return beginAnew();
  };
  // This runs on top of the stuck code's stack, so the error's stack trace shows where it is stuck.
  Reflect.set(globalThis, Symbol.for(interruptName), (verdict: QuarantineRecord, turn: number, reports: number) => {
    if (activity.turn === turn) restart(verdict, reports, new Error('interrupted'));
  });
  const onUncaught = (error: unknown) => {
    const subject = tracker.origin();
    if (!subject || !isBug(error) || isCorrupt(error)) return;
    const reason = `crashed a master with ${describeError(error)}`;
    const verdict: QuarantineRecord = { subject, state: 'fatal', reason, reporter: settings.reporter };
    const { reports } = activity;
    send({ verdict });
    restart(verdict, reports, error);
  };
  // Prepended, to run before the master's own handlers, which exit.
  process.prependListener('uncaughtException', onUncaught).prependListener('unhandledRejection', onUncaught);
  return {
    started: Promise.allSettled([once(worker, 'message')]),
    setPeers: (peers) => send({ peers }),
    async stop() {
      process.off('uncaughtException', onUncaught).off('unhandledRejection', onUncaught);
      await worker.terminate();
    },
  };
}
