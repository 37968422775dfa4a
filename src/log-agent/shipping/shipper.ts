/**
 * Sends the logs of many containers to one receiver: reads a batch while the one before is under way, and moves positions only when a batch has been
 * confirmed. While the receiver is away at most two batches are in memory; everything else stays in the files.
 */
import { createHash } from 'node:crypto';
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
/** The longest pause that a receiver may ask for. */
const maxAskedPauseMs = 3_600_000;

export interface ShipperOptions {
  /** Its name among the positions. */
  readonly pipeline: string;
  readonly output: LogOutput;
  readonly positions: Positions;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Problems do not quote the receiver; its replies go to the log only. */
  readonly hidesReplies?: boolean;
  /** After each attempt. Undefined: it has arrived. */
  onOutcome(problem: string | undefined): void;
  /** Events that the receiver will never take. Called once for a batch, when its position moves. */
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
  /** Gaps that are in a batch. */
  readonly #toldGaps = new Set<string>();
  /** What waits for a moment in which nothing is under way. */
  #still: { readonly work: () => Promise<void>; readonly resolve: () => void }[] = [];
  #endPause: (() => void) | undefined;
  #loggedProblem: string | undefined;

  constructor(options: ShipperOptions) {
    this.#options = options;
    this.#queue = new LogQueue(options.clock);
    this.#done = this.#run();
  }

  add(name: string, log: ContainerLog): void {
    // The one before may still be under way.
    if (this.#queue.get(name)) void this.replace(name, () => log);
    else this.#queue.add(name, log);
  }

  /** The container is gone, and its folder lies elsewhere under another name. */
  moved(name: string, folder: string): void {
    this.#queue.get(name)?.end(folder);
    this.#queue.rename(name, folder);
  }

  /** Runs `work` while nothing is under way and nothing is in memory that is not in the positions; then reading begins again from those. */
  whileStill(work: () => Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#still.push({ work: () => work().catch(reject), resolve });
      this.#queue.interrupt();
      this.#endPause?.();
    });
  }

  /** In place of the one of this name: it goes on from where that was confirmed. */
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

  /** What is under way is given up, and sent again by the next one. */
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
      if (this.#still.length > 0) {
        await this.#beStill();
        next = this.#fill();
        continue;
      }
      next = this.#fill();
      const isOver = await this.#deliver(batch);
      if (!isOver) {
        await next;
        await this.#beStill();
        next = this.#fill();
      }
    }
    await next;
    for (const { resolve } of this.#still.splice(0)) resolve();
  }

  async #beStill(): Promise<void> {
    this.#queue.rewind();
    this.#toldGaps.clear();
    for (const { work, resolve } of this.#still.splice(0)) {
      await work();
      resolve();
    }
  }

  /** Resolves when there is something to send, or with less when somebody wants stillness. */
  async #fill(): Promise<Batch> {
    const batch: Batch = { records: [], marks: new Map() };
    let bytes = 0;
    this.#addGaps(batch);
    while (!this.#abort.signal.aborted && this.#still.length === 0) {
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
        this.#options.logger.error({ err: error, folder: log.folder }, 'log not read, will be tried again');
        this.#queue.put(log, false, true);
      }
    }
    return batch;
  }

  #addGaps(batch: Batch): void {
    const { positions, pipeline } = this.#options;
    for (const [file, gap] of positions.gaps(pipeline)) {
      if (this.#toldGaps.has(file)) continue;
      this.#toldGaps.add(file);
      batch.records.push(gapRecord(file, gap));
      batch.marks.set(file, undefined);
    }
  }

  /** False: it was given up, and its events are to be read again. */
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
        const problem = isLate ? `no answer within ${limitMs / 1000} s` : this.#problemOf(error as Error);
        const details = error instanceof OutputError ? error : undefined;
        const isTemporary = details?.isTemporary ?? true;
        const count = details?.refusedCount || (isTemporary ? 0 : rest.length);
        if (count > 0) refused = { count: refused.count + count, problem };
        if (!isTemporary) break;
        onOutcome(problem);
        if (details?.again) rest = details.again.flatMap((place) => rest[place] ?? []);
        const askedMs = Math.min(details?.retryAfterMs ?? 0, maxAskedPauseMs);
        await this.#pause(askedMs > 0 ? askedMs : Math.min(firstRetryMs * 2 ** Math.min(failures, 10), maxRetryMs));
        if (signal.aborted || this.#still.length > 0) return false;
      } finally {
        cancel();
      }
    }
    // Not before: a batch that is given up is read again, and its refused events would count twice.
    if (refused.count > 0) onRefused(refused.count, refused.problem);
    positions.set(pipeline, marks);
    for (const [file, position] of marks) if (!position) this.#toldGaps.delete(file);
    return true;
  }

  #problemOf(error: Error): string {
    const { hidesReplies, logger } = this.#options;
    if (!hidesReplies) return error.message;
    const problem = error instanceof OutputError ? error.summary : 'the output failed';
    if (problem !== error.message && problem !== this.#loggedProblem) {
      this.#loggedProblem = problem;
      logger.warn({ problem: error.message.slice(0, maxLoggedLength) }, 'a log receiver did not accept a batch');
    }
    return problem;
  }

  #pause(durationMs: number): Promise<void> {
    if (this.#still.length > 0 || this.#abort.signal.aborted) return Promise.resolve();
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

/** The same for the same events. */
function batchIdOf(records: readonly LogRecord[]): string {
  const hash = createHash('sha256');
  hash.update(`${records.length}/${records[0]?.id}/${records.at(-1)?.id}`);
  return hash.digest('base64').slice(0, 22);
}
