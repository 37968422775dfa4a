/** The log's writer thread; see log-writer.ts. It sleeps until there is a job, and all it does is write. */
import { closeSync, constants, fdatasyncSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { basename, join } from 'node:path';
import { parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads';
import { RocksLevel } from '@nxtedition/rocksdb';
import { makeThreadUrgent } from '../lib/priority.ts';
import { decodeJob, jobCodes } from './log-job.ts';
import { LogJournal } from './log-journal.ts';
import { MailboxReceiver } from './log-mailbox.ts';
import { reasonOf, remedies, StorageError } from './log-storage.ts';
import {
  addJob,
  encodeEpoch,
  epochKey,
  type LogWriterData,
  type NextLog,
  type OpenLog,
  writerProtocol,
} from './log-writer.ts';

const { protocol, dir, tailPath, journalPath, port, ...memory } = workerData as LogWriterData;
if (protocol !== writerProtocol) throw new Error('the writer of the log is of another version than this member');
const mailbox = new MailboxReceiver(memory, Atomics, () => receiveMessageOnPort(port)!.message as SharedArrayBuffer);
parentPort!.postMessage('loaded');
mailbox.waitUntilOpened();
const { handle, epoch } = receiveMessageOnPort(port)!.message as OpenLog;
const db = new RocksLevel(handle, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
await db.open();
const tail = openSync(tailPath, constants.O_RDWR | constants.O_CREAT);
const journal = new LogJournal(journalPath, epoch);
const batch = db.batch();
makeThreadUrgent();
// All code is loaded, and no timer will ever fire here.
flushCompileCache();

/** Returns the tail mark to write next; a copy, as the job's memory is the Raft thread's again when it has the answer. */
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

/** Everything up to this job goes into RocksDB. */
function checkpoint(job?: Buffer): void {
  for (const earlier of journal.readBack()) addJob(batch, earlier);
  if (job) addJob(batch, job);
  batch._put(epochKey, encodeEpoch(journal.epoch + 1));
  batch._writeSync({ sync: true });
  batch.clear();
  journal.restart();
  mailbox.settle();
}

/** After a failed sync nobody knows what is on disk: the only safe answer is to end and read it again. */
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

/** A whole log in a folder of its own. What a crash has left there goes first. */
async function writeNext({ dir: folder, job, mark }: NextLog): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  const next = new RocksLevel(folder, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  await next.open({ createIfMissing: true, parallelism: 1 });
  const content = next.batch();
  addJob(content, Buffer.from(job));
  content._writeSync({ sync: true });
  await next.close();
  writeFileSync(join(folder, basename(tailPath)), mark, { flush: true });
}

for (;;) {
  const job = mailbox.take();
  if (job === 'stop') break;
  orEnd(() => {
    const raise = perform(job);
    mailbox.answer();
    // Nobody waits for it: it is not synced either, and may be behind.
    if (raise) writeSync(tail, raise, 0, raise.length, 0);
  });
}
orEnd(() => {
  if (!journal.isEmpty) checkpoint();
  fdatasyncSync(tail);
});
closeSync(tail);
journal.close();
await db.close();
const next = receiveMessageOnPort(port)?.message as NextLog | undefined;
if (next)
  await writeNext(next).catch((error: unknown) => {
    throw failed(error);
  });
port.close();
