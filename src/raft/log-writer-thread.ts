/**
 * The log's writer thread; see log-writer.ts. It blocks until a job arrives, and writes it to the journal or to
 * RocksDB.
 */
import { closeSync, constants, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { basename } from 'node:path';
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { makeThreadUrgent } from '../lib/runtime-tuning/thread-priority.ts';
import { LogDatabase, loadBinding } from './log-database.ts';
import { databasePath, writeLogDirectory } from './log-directory.ts';
import { decodeJob, jobCodes } from './log-job.ts';
import { LogJournal } from './log-journal.ts';
import { MailboxReceiver } from './log-mailbox.ts';
import { reasonOf, remedies, StorageError } from './log-storage.ts';
import { checkpointChanges, type LogWriterData, type NextLog, type OpenLog, writerProtocol } from './log-writer.ts';

const { protocol, dir, tailPath, journalPath, port, ...memory } = workerData as LogWriterData;
if (protocol !== writerProtocol)
  throw new Error("the Raft log writer's code is from a different version of Trimast than the running process");
const mailbox = new MailboxReceiver(memory, Atomics, () => receiveMessageOnPort(port)!.message as SharedArrayBuffer);
loadBinding();
parentPort!.postMessage('loaded');
mailbox.waitUntilOpened();
const { epoch } = receiveMessageOnPort(port)!.message as OpenLog;
const db = orEnd(() => new LogDatabase(databasePath(dir)));
const tail = openSync(tailPath, constants.O_RDWR | constants.O_CREAT);
const journal = new LogJournal(journalPath, epoch);
parentPort!.postMessage('opened');
makeThreadUrgent();
// Writes the compile cache now: all code is loaded, and this thread never returns to the event loop to run a timer.
flushCompileCache();

/**
 * Writes the job to disk, and returns the tail mark to write afterwards, if any. The mark is a copy, because the Raft
 * thread reuses the job's memory once the job is acknowledged.
 */
function perform(job: Buffer): Buffer | undefined {
  let raise: Buffer | undefined;
  for (const { code, value } of decodeJob(job)) {
    if (code === jobCodes.raise) raise = Buffer.from(value);
    else if (code === jobCodes.lower) {
      writeSync(tail, value, 0, value.length, 0);
      fdatasyncSync(tail);
    }
  }
  if (!journal.append(job)) checkpoint(job);
  else if (job[0] === 1) journal.sync();
  return raise;
}

/** Writes all journaled jobs, and `job` if given, to RocksDB. */
function checkpoint(job?: Buffer): void {
  const jobs = journal.readBack();
  if (job) jobs.push(job);
  db.write(checkpointChanges(jobs, journal.epoch));
  journal.restart();
  mailbox.settle();
}

/**
 * Runs `write`, and ends this thread with a StorageError if it fails. After a failed sync the state of the disk is
 * unknown, so the only safe response is to exit and read it again.
 */
function orEnd<T>(write: () => T): T {
  try {
    return write();
  } catch (error) {
    throw failed(error);
  }
}

function failed(error: unknown): StorageError {
  const reason = reasonOf(error);
  const message = `writing the Raft log in "${dir}" failed: ${(error as Error).message}. ${remedies[reason]}`;
  return new StorageError(reason, message, { cause: error });
}

for (;;) {
  const job = mailbox.take();
  if (job === 'stop') break;
  orEnd(() => {
    const raise = perform(job);
    mailbox.answer();
    // The new tail mark is written after the acknowledgement and is not synced, because it may lag behind the log.
    if (raise) writeSync(tail, raise, 0, raise.length, 0);
  });
}
orEnd(() => {
  if (!journal.isEmpty) checkpoint();
  fdatasyncSync(tail);
});
closeSync(tail);
journal.close();
const next = receiveMessageOnPort(port)?.message as NextLog | undefined;
if (next)
  await writeLogDirectory(next.dir, decodeJob(Buffer.from(next.job)), { [basename(tailPath)]: next.mark }).catch(
    (error: unknown) => {
      throw failed(error);
    },
  );
orEnd(() => db.close());
port.close();
