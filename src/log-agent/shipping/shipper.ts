/**
 * Sends the logs of many containers to one output. It reads the next batch while the previous one is in flight, and
 * advances the positions only when each event of a batch is delivered or permanently refused. While the receiver is
 * down, at most two batches are in memory; the rest stays in the files.
 */
import { createHash } from 'node:crypto';
import { backoffMs } from '../../lib/async/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { blockBytes, type ContainerLog } from '../files/container-log.ts';
import type { FilePosition, Positions } from '../files/positions.ts';
import { type LogOutput, OutputError } from '../outputs/output.ts';
import { Patience } from '../outputs/patience.ts';
import type { LogRecord } from '../record.ts';
import { gapRecord } from './gap-record.ts';
import { LogQueue } from './log-queue.ts';

const maxBatchBytes = 512 * 1024;
const maxBatchRecords = 5_000;
const maxLoggedLength = 1_000;
const sendTimeoutMs = 30_000;
const firstRetryMs = 250;
const maxRetryMs = 15_000;
/** The longest retry delay that a receiver may request. */
const maxAskedPauseMs = 3_600_000;

export interface ShipperOptions {
  /** The pipeline's name, under which its positions are saved. */
  readonly pipeline: string;
  readonly output: LogOutput;
  readonly positions: Positions;
  readonly clock: Clock;
  readonly logger: Logger;
  /** If set, reported problems omit the receiver's replies, which go only to the agent's log. */
  readonly hidesReplies?: boolean;
  /** Called after a successful attempt, with undefined, and after a temporary failure, with the problem. */
  onOutcome(problem: string | undefined): void;
  /** Reports permanently refused events. Called once for each batch that has any, just before its positions advance. */
  onRefused(count: number, problem: string): void;
}

interface Batch {
  readonly records: LogRecord[];
  readonly marks: Map<string, FilePosition | undefined>;
}

export class Shipper {
  readonly #options: ShipperOptions;
  readonly #queue: LogQueue;
  readonly #abort = new AbortController();
  readonly #block = Buffer.allocUnsafeSlow(blockBytes);
  readonly #patience = new Patience(sendTimeoutMs);
  readonly #done: Promise<void>;
  /** The files whose gap records are in a pending batch. */
  readonly #batchedGaps = new Set<string>();
  /** Tasks queued by `whileStill`, which run when no batch is in flight. */
  #idleTasks: { readonly work: () => Promise<void>; readonly resolve: () => void }[] = [];
  #endPause: (() => void) | undefined;
  #loggedProblem: string | undefined;

  constructor(options: ShipperOptions) {
    this.#options = options;
    this.#queue = new LogQueue(options.clock);
    this.#done = this.#run();
  }

  add(name: string, log: ContainerLog): void {
    // If the name is in use, replace that log only once no batch is in flight, because a batch may still come from it.
    if (this.#queue.get(name)) void this.replace(name, () => log);
    else this.#queue.add(name, log);
  }

  /** Marks a deleted container's log as finished, and re-keys it by the directory to which it was moved. */
  moved(name: string, folder: string): void {
    this.#queue.get(name)?.end(folder);
    this.#queue.rename(name, folder);
  }

  /** Runs `work` while no batch is in flight or buffered. Reading then resumes from the saved positions. */
  whileStill(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#idleTasks.push({ work: () => work().catch(reject), resolve });
      this.#queue.interrupt();
      this.#endPause?.();
    });
  }

  /** Replaces the log with this name. The new log resumes from the confirmed position. */
  replace(name: string, make: () => ContainerLog): Promise<void> {
    return this.whileStill(async () => {
      this.#queue.remove(name);
      this.#queue.add(name, make());
    });
  }

  remove(name: string): Promise<void> {
    const log = this.#queue.get(name);
    return this.whileStill(async () => {
      if (log && this.#queue.get(name) === log) this.#queue.remove(name);
    });
  }

  /** Aborts the batch in flight, which the next shipper sends again. */
  async stop(): Promise<void> {
    this.#abort.abort();
    this.#queue.interrupt();
    this.#endPause?.();
    await this.#done;
    this.#queue.close();
    await this.#options.output.close();
  }

  async #run(): Promise<void> {
    const { signal } = this.#abort;
    let next = this.#fill();
    while (!signal.aborted) {
      const batch = await next;
      if (this.#idleTasks.length > 0) {
        await this.#runIdleTasks();
        next = this.#fill();
        continue;
      }
      next = this.#fill();
      const isOver = await this.#deliver(batch);
      if (!isOver) {
        await next;
        await this.#runIdleTasks();
        next = this.#fill();
      }
    }
    await next;
    for (const { resolve } of this.#idleTasks.splice(0)) resolve();
  }

  async #runIdleTasks(): Promise<void> {
    this.#queue.rewind();
    this.#batchedGaps.clear();
    for (const { work, resolve } of this.#idleTasks.splice(0)) {
      await work();
      resolve();
    }
  }

  /** Resolves when there is a batch to send, or early if `whileStill` or `stop` is waiting. */
  async #fill(): Promise<Batch> {
    const batch: Batch = { records: [], marks: new Map() };
    let bytes = 0;
    this.#addGaps(batch);
    while (!this.#abort.signal.aborted && this.#idleTasks.length === 0) {
      const isFull = bytes >= maxBatchBytes || batch.records.length >= maxBatchRecords;
      const log = isFull ? undefined : this.#queue.take();
      if (!log) {
        if (batch.marks.size > 0) break;
        await this.#queue.ready();
        this.#addGaps(batch);
        continue;
      }
      try {
        const result = await log.read(batch.records, this.#block);
        bytes += result?.bytes ?? 0;
        for (const [file, position] of result?.marks ?? []) batch.marks.set(file, position);
        this.#queue.put(log, result?.hasMore ?? false, result !== undefined);
      } catch (error) {
        this.#options.logger.error({ err: error, folder: log.folder }, 'cannot read a log; retrying later');
        this.#queue.put(log, false, true);
      }
    }
    return batch;
  }

  #addGaps(batch: Batch): void {
    const { positions, pipeline } = this.#options;
    for (const [file, gap] of positions.gaps(pipeline)) {
      if (this.#batchedGaps.has(file)) continue;
      this.#batchedGaps.add(file);
      batch.records.push(gapRecord(file, gap));
      batch.marks.set(file, undefined);
    }
  }

  /** Returns false if the batch was abandoned and its events must be read again. */
  async #deliver({ records, marks }: Batch): Promise<boolean> {
    const { output, positions, pipeline, clock, onOutcome, onRefused } = this.#options;
    const { signal } = this.#abort;
    const id = batchIdOf(records);
    let rest: readonly LogRecord[] = records;
    let refused = { count: 0, problem: '' };
    for (let failures = 0; rest.length > 0; failures++) {
      const late = new AbortController();
      const limitMs = this.#patience.ms;
      const cancel = clock.setTimer(limitMs, () => late.abort());
      try {
        await output.send(rest, id, AbortSignal.any([signal, late.signal]));
        this.#patience.wasInTime();
        onOutcome(undefined);
        break;
      } catch (error) {
        if (signal.aborted) return false;
        const isLate = late.signal.aborted;
        if (isLate) this.#patience.wasLate();
        const problem = isLate
          ? `the batch was not confirmed within ${limitMs / 1000} s`
          : this.#problemOf(error as Error);
        const details = error instanceof OutputError ? error : undefined;
        const isTemporary = details?.isTemporary ?? true;
        const count = details?.refusedCount || (isTemporary ? 0 : rest.length);
        if (count > 0) refused = { count: refused.count + count, problem };
        if (!isTemporary) break;
        onOutcome(problem);
        if (details?.again) rest = details.again.flatMap((place) => rest[place] ?? []);
        const askedMs = Math.min(details?.retryAfterMs ?? 0, maxAskedPauseMs);
        await this.#pause(askedMs > 0 ? askedMs : backoffMs(failures, firstRetryMs, maxRetryMs));
        if (signal.aborted || this.#idleTasks.length > 0) return false;
      } finally {
        cancel();
      }
    }
    // Count refusals only now: an abandoned batch is read again, and its refused events would count twice.
    if (refused.count > 0) onRefused(refused.count, refused.problem);
    positions.set(pipeline, marks);
    for (const [file, position] of marks) if (!position) this.#batchedGaps.delete(file);
    return true;
  }

  #problemOf(error: Error): string {
    const { hidesReplies, logger } = this.#options;
    if (!hidesReplies) return error.message;
    const problem = error instanceof OutputError ? error.summary : "the output failed; see the agent's log";
    if (problem !== error.message && problem !== this.#loggedProblem) {
      this.#loggedProblem = problem;
      logger.warn({ problem: error.message.slice(0, maxLoggedLength) }, 'cannot send a batch to a log receiver');
    }
    return problem;
  }

  #pause(durationMs: number): Promise<void> {
    if (this.#idleTasks.length > 0 || this.#abort.signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#options.clock.setTimer(durationMs, () => this.#endPause?.());
      this.#endPause = () => {
        cancel();
        this.#endPause = undefined;
        resolve();
      };
    });
  }
}

/**
 * Derives a batch ID from the number of events and the first and last event IDs, so the same events give the same ID.
 */
function batchIdOf(records: readonly LogRecord[]): string {
  const hash = createHash('sha256');
  hash.update(`${records.length}/${records[0]?.id}/${records.at(-1)?.id}`);
  return hash.digest('base64').slice(0, 22);
}
