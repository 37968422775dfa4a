/**
 * The Raft thread's handle on the log's writer thread. Jobs run in order, one at a time, and no fsync delays a
 * heartbeat. While one job is written, the node batches further writes into the next (group commit).
 *  The thread exists because the binding writes on the calling thread. Even small jobs go there (log-mailbox.ts), since
 *  a disk that was fast a moment ago may hang now.
 *  Small jobs go to the journal (log-journal.ts) and reach RocksDB later. A job that is too large, or finds the journal
 *  full, goes to RocksDB directly. As its final act, a writer may write the log to a new database (log-renewal.ts).
 */
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { crc32 } from 'node:zlib';
import type { Change } from './log-database.ts';
import { decodeJob, jobCodes, type LogJob } from './log-job.ts';
import { LogJournal, removeJournal } from './log-journal.ts';
import { allocateMailbox, type MailboxMemory, MailboxSender, shareJob } from './log-mailbox.ts';
import { finishRenewal, nextFolder, removeRemains, takeNext } from './log-renewal.ts';

/** The key of RocksDB's record of the epoch; see log-journal.ts. */
export const epochKey: Buffer = Buffer.from('j');

export function encodeEpoch(epoch: number): Buffer {
  const bytes = Buffer.alloc(10);
  bytes.writeUIntLE(epoch, 0, 6);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 6)), 6);
  return bytes;
}

function changesOf(jobs: readonly Buffer[]): Change[] {
  const changes: Change[] = [];
  for (const job of jobs) {
    for (const { code, key, value } of decodeJob(job)) {
      if (code === jobCodes.put) changes.push({ key, value });
      else if (code === jobCodes.delete) changes.push({ key });
    }
  }
  return changes;
}

/** Returns the batch that writes an epoch's jobs to RocksDB and starts the next epoch. */
export function checkpointChanges(jobs: readonly Buffer[], epoch: number): Change[] {
  const changes = changesOf(jobs);
  changes.push({ key: epochKey, value: encodeEpoch(epoch + 1) });
  return changes;
}

/** Returns the journaled changes that RocksDB lacks, and the epoch for the next writer once they are written. */
export function recoverJournal(path: string, epoch: number): { epoch: number; changes: Change[] };
/** @deprecated Adds the changes to `batch`, and returns the number of jobs. */
export function recoverJournal(path: string, epoch: number, batch: Batch): { epoch: number; jobs: number };
export function recoverJournal(path: string, epoch: number, batch?: Batch) {
  const journal = new LogJournal(path, epoch);
  const jobs = journal.read();
  journal.close();
  const recovered =
    jobs.length === 0 ? { epoch, changes: [] } : { epoch: epoch + 1, changes: checkpointChanges(jobs, epoch) };
  if (!batch) return recovered;
  addChanges(batch, recovered.changes);
  return { epoch: recovered.epoch, jobs: jobs.length };
}

export { finishRenewal, removeJournal, removeRemains, takeNext };

/**
 * Increment with every change to the protocol between LogWriter and its thread. Moving the log to a new database
 * (log-renewal.ts) loads the thread's file again, which may come from a version installed since the start. On a
 * mismatch, that move is skipped until the member restarts.
 */
export const writerProtocol = 2;

/** The message that tells the thread to open the database. No other writer may be active when it is sent. */
export interface OpenLog {
  /** The journal's epoch. */
  readonly epoch: number;
}

export interface LogWriterData extends MailboxMemory {
  readonly protocol: number;
  readonly dir: string;
  readonly tailPath: string;
  readonly journalPath: string;
  readonly port: MessagePort;
}

/** A complete log, as a job that contains only puts. */
export interface LogContent {
  readonly job: LogJob;
  /** The log's tail mark. */
  readonly mark: Uint8Array;
}

/** Sent to the thread just before it stops: the directory and content of the next log. */
export interface NextLog {
  readonly dir: string;
  readonly job: SharedArrayBuffer;
  readonly mark: Uint8Array;
}

export interface LogWriterOptions {
  readonly dir: string;
  readonly tailPath: string;
  readonly journalPath: string;
  /** Overrides the thread's entry file in bundles. Default: log-writer-thread.ts beside this file. */
  readonly workerUrl?: URL | undefined;
  /** Called if the writer fails after {@link LogWriter.open} was called. No further job completes. */
  readonly onError: (error: Error) => void;
}

/** Starts loading the thread's code on construction, and starts writing after {@link LogWriter.open}. */
export class LogWriter {
  readonly #worker: Worker;
  readonly #mailbox: MailboxSender;
  readonly #port: MessagePort;
  readonly #ended: Promise<void>;
  readonly #dir: string;
  readonly #opened = Promise.withResolvers<void>();
  #failed = false;
  #isLoaded = false;
  #isOpen = false;

  constructor({ workerUrl, onError, ...options }: LogWriterOptions) {
    const memory = allocateMailbox();
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    this.#dir = options.dir;
    this.#mailbox = new MailboxSender(memory, { futex: Atomics, sendLarge: (job) => port1.postMessage(job), onError });
    const data: LogWriterData = { ...options, protocol: writerProtocol, ...memory, port: port2 };
    this.#worker = new Worker(workerUrl ?? new URL('./log-writer-thread.ts', import.meta.url), {
      workerData: data,
      transferList: [port2],
      name: 'raft-log',
    });
    this.#worker.on('message', (state: 'loaded' | 'opened') => {
      if (state === 'loaded') this.#isLoaded = true;
      else this.#opened.resolve();
    });
    this.#worker.on('error', (error: Error) => {
      this.#failed = true;
      this.#isLoaded = false;
      if (this.#isOpen) onError(error);
    });
    this.#ended = new Promise((resolve) => this.#worker.once('exit', () => resolve()));
  }

  /**
   * Whether the thread has loaded its code and has not failed since. Stays false if the thread's file is missing or
   * from another version.
   */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /**
   * Resolves when the thread has opened the database. If that fails, `onError` is called and the promise never settles.
   */
  open(log: OpenLog): Promise<void> {
    this.#isOpen = true;
    this.#port.postMessage(log);
    this.#mailbox.open();
    return this.#opened.promise;
  }

  /** Terminates a writer that was never opened. */
  async discard(): Promise<void> {
    await this.#worker.terminate();
    this.#port.close();
  }

  /**
   * Calls `done` with the job's ascending number when the job is written and, if it asks for that, synced, possibly
   * before returning. Jobs are ignored once the writer has failed or is closing.
   */
  submit(job: LogJob, done: (number: number) => void): void {
    if (!this.#failed) this.#mailbox.submit(job, done);
  }

  /** The job with this number and all earlier ones are in RocksDB. */
  get settled(): number {
    return this.#mailbox.settled;
  }

  pendingSinceMs(): number | undefined {
    return this.#mailbox.pendingSinceMs();
  }

  /**
   * Resolves when all jobs are done, `next` is written to the next log's directory and the thread has exited. Resolves
   * to false if the writer failed.
   */
  async close(next?: LogContent): Promise<boolean> {
    this.#mailbox.close(() => {
      if (next)
        this.#port.postMessage({
          dir: nextFolder(this.#dir),
          job: shareJob(next.job),
          mark: next.mark,
        } satisfies NextLog);
    });
    await this.#ended;
    this.#port.close();
    return !this.#failed;
  }
}

/** @deprecated Use src/raft/log-mailbox.ts. */
export { control } from './log-mailbox.ts';

/** A write batch of the binding `@nxtedition/rocksdb`. Only deprecated functions take one. */
interface Batch {
  _put(key: Buffer, value: Buffer): void;
  _del(key: Buffer): void;
}

/** @deprecated Use {@link checkpointChanges}. */
export function addJob(batch: Batch, job: Buffer): void {
  addChanges(batch, changesOf([job]));
}

function addChanges(batch: Batch, changes: readonly Change[]): void {
  for (const { key, value } of changes) {
    if (value === undefined) batch._del(key);
    else batch._put(key, value);
  }
}
