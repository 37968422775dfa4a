/**
 * The Raft thread's side of the log's writer thread: jobs go in order, one at a time, and no fsync holds up a heartbeat. While one job is
 * written, the node collects everything else into its next: group commit.
 *
 * The binding writes on the calling thread, hence the thread. Even small jobs go there (log-mailbox.ts): a disk that
 * was fast a moment ago may hang now.
 *
 * Small jobs are synced in the journal (log-journal.ts) and come into RocksDB later, large ones at once. The last thing that a writer may do is to
 * write the log into another database (log-renewal.ts).
 */
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { crc32 } from 'node:zlib';
import type { Change } from './log-database.ts';
import { decodeJob, jobCodes, type LogJob } from './log-job.ts';
import { LogJournal, removeJournal } from './log-journal.ts';
import { allocateMailbox, type MailboxMemory, MailboxSender, shareJob } from './log-mailbox.ts';
import { finishRenewal, nextFolder, removeRemains, takeNext } from './log-renewal.ts';

/** RocksDB's record of the epoch; see log-journal.ts. */
function epochRecord(epoch: number): Change {
  const bytes = Buffer.alloc(10);
  bytes.writeUIntLE(epoch, 0, 6);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 6)), 6);
  return { key: Buffer.from('j'), value: bytes };
}

/** The batch that puts the jobs of an epoch into RocksDB and begins the next epoch. */
export function checkpointChanges(jobs: readonly Buffer[], epoch: number): Change[] {
  const changes: Change[] = [];
  for (const job of jobs) {
    for (const { code, key, value } of decodeJob(job)) {
      if (code === jobCodes.put) changes.push({ key, value });
      else if (code === jobCodes.delete) changes.push({ key });
    }
  }
  changes.push(epochRecord(epoch + 1));
  return changes;
}

/** What the journal has and RocksDB has not, and the epoch with which the next writer begins once that is written. */
export function recoverJournal(path: string, epoch: number): { epoch: number; changes: Change[] } {
  const journal = new LogJournal(path, epoch);
  const jobs = journal.read();
  journal.close();
  if (jobs.length === 0) return { epoch, changes: [] };
  return { epoch: epoch + 1, changes: checkpointChanges(jobs, epoch) };
}

export { finishRenewal, removeJournal, removeRemains, takeNext };

/**
 * Raised with every change of what a writer and its thread say to each other. The thread's file is read again for the next log, and may be of a version that
 * was installed since: then the log stays where it is until this member begins again.
 */
export const writerProtocol = 2;

/** To the thread, once its code is loaded and nobody else writes the log. */
export interface OpenLog {
  /** Of the journal. */
  readonly epoch: number;
}

export interface LogWriterData extends MailboxMemory {
  readonly protocol: number;
  readonly dir: string;
  readonly tailPath: string;
  readonly journalPath: string;
  readonly port: MessagePort;
}

/** A whole log: its job only puts. */
export interface LogContent {
  readonly job: LogJob;
  /** Its tail mark. */
  readonly mark: Uint8Array;
}

/** To the thread, right before its end: where the log is to be, and what it is, as a job. */
export interface NextLog {
  readonly dir: string;
  readonly job: SharedArrayBuffer;
  readonly mark: Uint8Array;
}

export interface LogWriterOptions {
  readonly dir: string;
  readonly tailPath: string;
  readonly journalPath: string;
  /** Default log-writer-thread.ts beside this file; for bundles. */
  readonly workerUrl?: URL | undefined;
  /** The writer failed; no job is done any more. */
  readonly onError: (error: Error) => void;
}

/** Begins to load its code when it is made, and to write when it is told to {@link LogWriter.open}. */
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

  /** Stays false where the code is gone, or of another version. */
  get isLoaded(): boolean {
    return this.#isLoaded;
  }

  /** Resolves when the thread has the database open; never if it fails. */
  open(log: OpenLog): Promise<void> {
    this.#isOpen = true;
    this.#port.postMessage(log);
    this.#mailbox.open();
    return this.#opened.promise;
  }

  /** Of one that was never told to open. */
  async discard(): Promise<void> {
    await this.#worker.terminate();
    this.#port.close();
  }

  /** Calls `done` when the job is on disk, with its number; they ascend. That may be before this returns. */
  submit(job: LogJob, done: (number: number) => void): void {
    if (!this.#failed) this.#mailbox.submit(job, done);
  }

  /** The job of this number and all before it are in RocksDB. */
  get settled(): number {
    return this.#mailbox.settled;
  }

  pendingSinceMs(): number | undefined {
    return this.#mailbox.pendingSinceMs();
  }

  /** Resolves when all jobs are done, `next` is in the folder for the next log, and the thread has ended; with false when the writer has failed. */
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
