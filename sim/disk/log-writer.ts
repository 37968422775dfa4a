/**
 * Replaces `src/raft/log-writer.ts`. Jobs pass through both ends of the real mailbox (log-mailbox.ts), with late and
 * spurious wakeups. Their steps run in the same order as in the real writer thread, with the simulated disk's latency,
 * so the power can fail between steps (see `#start` for the exception). One simulated disk stands for both the journal
 * and RocksDB.
 */
import { Prng } from '../../src/lib/prng.ts';
import { decodeJob, jobCodes, type LogJob } from '../../src/raft/log-job.ts';
import { allocateMailbox, MailboxReceiver, MailboxSender, shareJob } from '../../src/raft/log-mailbox.ts';
import type { LogContent, LogWriterOptions } from '../../src/raft/log-writer.ts';
import { Violation } from '../checkers/violation.ts';
import { SimulatedFutex } from '../runtime/futex.ts';
import type { Lane } from '../runtime/lane.ts';
import type { Disk, KeyOperation, SimulatedFile } from './disk.ts';
import { mounted } from './mounted.ts';

/** The mailbox is small, so that some jobs do not fit in it. */
const mailboxBytes = 4 << 10;

export function recoverJournal(_path: string, epoch: number): { epoch: number; changes: [] } {
  return { epoch, changes: [] };
}

export function removeJournal(): void {}

/** The replacement log that the last writer on each disk prepared. */
const nextLogs = new WeakMap<Disk, readonly KeyOperation[]>();

export function finishRenewal(): void {}

export async function removeRemains(): Promise<void> {}

/**
 * Switches to the replacement log. One batch models the two renames, so a power failure leaves either the old log or
 * the new one.
 */
export async function takeNext(): Promise<void> {
  const { disk, lane } = mounted();
  const gone = disk.scan('', '\u0100', Number.POSITIVE_INFINITY).map(([key]) => ({ key, value: undefined }));
  const write = disk.put([...gone, ...nextLogs.get(disk)!]);
  await new Promise<void>((resolve) => {
    lane.device(disk.delayMs, () => {
      disk.syncTo(write);
      resolve();
    });
  });
}

interface Performed {
  readonly operations: readonly KeyOperation[];
  readonly lower: Buffer | undefined;
  readonly raise: Buffer | undefined;
}

function performed(job: Uint8Array): Performed {
  const bytes = Buffer.from(job);
  const operations: KeyOperation[] = [];
  let lower: Buffer | undefined;
  let raise: Buffer | undefined;
  for (const { code, key, value } of decodeJob(bytes)) {
    if (code === jobCodes.put) operations.push({ key: key.toString('latin1'), value });
    else if (code === jobCodes.delete) operations.push({ key: key.toString('latin1'), value: undefined });
    else if (code === jobCodes.lower) lower = value;
    else raise = value;
  }
  return { operations, lower, raise };
}

export class LogWriter {
  readonly isLoaded = true;
  readonly #disk: Disk;
  readonly #lane: Lane;
  readonly #tailPath: string;
  readonly #sender: MailboxSender;
  readonly #receiver: MailboxReceiver;
  #tail: SimulatedFile | undefined;
  #isBusy = false;
  #onStop = () => {};
  #marks = 0;
  #finishedJobs = 0;

  constructor({ tailPath }: LogWriterOptions) {
    const { disk, lane } = mounted();
    this.#disk = disk;
    this.#lane = lane;
    this.#tailPath = tailPath;
    const memory = allocateMailbox(mailboxBytes);
    const large: SharedArrayBuffer[] = [];
    const prng = new Prng(Math.floor(lane.realMs()) + lane.owner.id);
    const futex = new SimulatedFutex(lane, prng, (isAwaited) => this.#poll(isAwaited && disk.delayMs === 0));
    const onError = (error: Error) => lane.owner.failed(lane, error);
    this.#sender = new MailboxSender(memory, { futex: futex.ofLane, sendLarge: (job) => large.push(job), onError });
    this.#receiver = new MailboxReceiver(memory, futex.ofWriter, () => large.shift()!);
  }

  async open(): Promise<void> {}

  async discard(): Promise<void> {}

  submit(job: LogJob, done: (number: number) => void): void {
    this.#sender.submit(job, (number) => {
      // The other checks take this report as proof, and would notice a false one only if the power failed right now.
      if (number > this.#finishedJobs)
        throw new Violation('durability', `log job ${number} was reported as done before it was written`);
      done(number);
    });
  }

  get settled(): number {
    return this.#sender.settled;
  }

  pendingSinceMs(): number | undefined {
    return this.#sender.pendingSinceMs();
  }

  async close(next?: LogContent): Promise<boolean> {
    this.#sender.close(() => {});
    if (!next) return true;
    await new Promise<void>((resolve) => {
      this.#onStop = resolve;
    });
    nextLogs.set(this.#disk, performed(new Uint8Array(shareJob(next.job))).operations);
    await new Promise<void>((resolve) => this.#lane.device(this.#disk.delayMs, resolve));
    return true;
  }

  #poll(isAwaited: boolean): void {
    const job = this.#isBusy ? undefined : this.#receiver.poll();
    if (job === 'stop') this.#onStop();
    else if (job) this.#start(job, isAwaited);
  }

  /**
   * If `isAwaited`, the Raft thread is blocked, and the job completes within this call so that no crash can intervene.
   * A job that lowers the tail mark always runs asynchronously.
   */
  #start(job: Buffer, isAwaited: boolean): void {
    this.#isBusy = true;
    const { operations, lower, raise } = performed(job);
    const sync = job[0] === 1;
    const write = () => {
      const number = this.#disk.put(operations);
      const written = () => {
        if (sync) this.#disk.syncTo(number);
        if (raise) this.#mark(raise, false);
        this.#finish();
      };
      if (isAwaited && !lower) written();
      else this.#lane.device(sync ? this.#disk.delayMs : 0, written);
    };
    if (!lower) write();
    else
      this.#lane.device(this.#disk.delayMs, () => {
        this.#mark(lower, true);
        write();
      });
  }

  #mark(value: Buffer, sync: boolean): void {
    this.#tail ??= this.#disk.file(this.#tailPath) ?? this.#disk.create(this.#tailPath);
    this.#tail.content = value;
    // Makes every third unsynced tail mark durable too, because the operating system occasionally writes back unsynced
    // data.
    if (!sync && ++this.#marks % 3 !== 0) return;
    this.#tail.synced = value;
    this.#disk.syncNames();
  }

  #finish(): void {
    this.#isBusy = false;
    this.#finishedJobs++;
    this.#receiver.settle();
    this.#receiver.answer();
    this.#poll(false);
  }
}
