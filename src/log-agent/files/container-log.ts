/**
 * Reads the log of one container for one pipeline, through restarts and rotations, from where it was sent to.
 *
 * What is read is not sent yet: {@link ContainerLog.read} returns marks, which go into the positions when the receiver has confirmed. Until then
 * {@link ContainerLog.rewind} takes everything back. The runtime makes a new file before it has written all that belongs into the old one, so a file is left
 * only when it has been quiet for a moment, and is looked at again as long as it exists.
 */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { Clock } from '../../lib/clock.ts';
import { type CriLine, forEachLine, TimeReader, wholeLines } from '../events/cri-lines.ts';
import { EventJoiner, type JoinedEvent } from '../events/event-joiner.ts';
import { forEachPlainLine } from '../events/plain-lines.ts';
import type { LineRule } from '../events/stack-traces.ts';
import type { Transform } from '../events/transform.ts';
import type { LogRecord } from '../record.ts';
import { inodeOf, type LogFile, type LogFiles, LogFolder, type ReadAt } from './log-folder.ts';
import { NodeFile } from './node-file.ts';
import type { FilePosition, Positions } from './positions.ts';

/** Of a block to read into. A line that does not fit is passed on in pieces. */
export const blockBytes = 256 * 1024;
const lastOutputMs = 300;
/** An event of several lines is over when none has come for so long. */
const eventEndMs = 1_000;
/** The runtime marks output that ended without a line feed like the beginning of a long line. Nothing has followed for so long: it was the end. */
const lineEndMs = 5_000;

export interface ContainerLogOptions {
  /** Of the pipeline. */
  readonly pipeline: string;
  readonly folder: string;
  /** Of a log that no runtime has written: its path. What was there before the pipeline is not sent. */
  readonly file?: string | undefined;
  /** That file has appeared since the pipeline began, so all of it is sent. */
  readonly isNewFile?: boolean | undefined;
  /** Events of up to this size reach the transform whole. Default: what receivers accept. */
  readonly maxEventBytes?: number | undefined;
  /** Makes several records of one that the transform has returned. */
  readonly split?: ((record: LogRecord) => readonly LogRecord[]) | undefined;
  /** The same on every start, and different for every container of the cluster. */
  readonly name: string;
  /** Which lines are one event; absent: each is. */
  readonly lines: LineRule | undefined;
  /** `attempt`: how often the container had been restarted. */
  readonly transformOf: (attempt: number) => Transform;
  /** Older lines are none of the pipeline's business. */
  readonly sinceMs: number;
  readonly positions: Positions;
  readonly clock: Clock;
}

export type Mark = readonly [file: string, position: FilePosition];

export interface ReadResult {
  readonly bytes: number;
  /** Up to here everything has been read: to be kept when it has arrived. */
  readonly marks: readonly Mark[];
  /** There is more to read at once. Otherwise the next change of a file, or {@link ContainerLog.retryAtMs}, says when. */
  readonly hasMore: boolean;
}

interface TrackedFile extends LogFile {
  /** The next byte to read. */
  at: number;
  /** Bytes from there on that are no whole line yet. */
  tailBytes: number;
  /** Of its lines, these had been sent when it was first seen. */
  readonly sent: FilePosition;
  readonly idPrefix: string;
}

const nothingSent: FilePosition = { stdout: 0, stderr: 0 };

export class ContainerLog {
  readonly #options: ContainerLogOptions;
  readonly #folder: LogFiles;
  readonly #readAt: ReadAt;
  readonly #joiner: EventJoiner;
  readonly #times = new TimeReader();
  readonly #sinceNs: bigint;
  /** Oldest first. */
  #files: TrackedFile[] = [];
  #lookedAtMs = 0;
  /** Files of which something was read that a later mark will cover. */
  readonly #open = new Set<string>();
  #attempt: number | undefined;
  #lastLineMs = 0;
  #hasEnded = false;
  #retryAtMs: number | undefined;
  #transform: Transform | undefined;
  #reading: TrackedFile | undefined;
  #records: LogRecord[] = [];

  constructor(options: ContainerLogOptions) {
    this.#options = options;
    const nodeFile = options.file === undefined ? undefined : new NodeFile({ ...options, file: options.file });
    this.#folder = nodeFile ?? new LogFolder(options.folder);
    this.#readAt = nodeFile?.readAt ?? readAt;
    this.#sinceNs = BigInt(options.sinceMs) * 1_000_000n;
    this.#joiner = new EventJoiner(options.lines, (event) => this.#onEvent(event), options.maxEventBytes);
  }

  get folder(): string {
    return this.#folder.path;
  }

  /** The container is gone: nobody writes any more. Its files may have been moved. */
  end(folder: string): void {
    this.#folder.path = folder;
    this.#hasEnded = true;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** When there may be more though no file changes; by the monotonic clock, as of the last {@link read}. */
  get retryAtMs(): number | undefined {
    return this.#retryAtMs;
  }

  /**
   * Adds the next events to `records`; undefined when there is nothing now. Not to be called again before it has resolved.
   * `block`: memory to read into.
   */
  async read(records: LogRecord[], block: Buffer): Promise<ReadResult | undefined> {
    this.#records = records;
    this.#retryAtMs = undefined;
    for (let hasLooked = false; ; hasLooked = true) {
      for (let file = this.#next(); file; file = this.#next()) {
        const bytes = await this.#readBlock(file, block);
        if (bytes === undefined) break;
        if (bytes > 0) return this.#result(file, bytes, block.length);
      }
      if (hasLooked) break;
      await this.#look();
    }
    return this.#endEvents();
  }

  #result(file: TrackedFile, bytes: number, blockLength: number): ReadResult {
    const hasMore = this.#hasEnded || file !== this.#files.at(-1) || bytes + file.tailBytes >= blockLength;
    if (!hasMore && this.#joiner.hasUnfinished) this.#retryIn(eventEndMs);
    return { bytes, marks: this.#marks(), hasMore };
  }

  /** Everything that is not in the positions will be read again. */
  rewind(): void {
    this.#joiner.reset();
    this.#open.clear();
    this.#files = [];
  }

  /** The oldest file with something to read. None as long as an older one may still get its last lines. */
  #next(): TrackedFile | undefined {
    for (const [index, file] of this.#files.entries()) {
      const unreadBytes = file.sizeBytes - file.at;
      if (unreadBytes > file.tailBytes) return file;
      if (index === this.#files.length - 1 && !this.#hasEnded) return undefined;
      const quietMs = this.#lookedAtMs - file.modifiedMs;
      if (quietMs < lastOutputMs) {
        this.#retryIn(lastOutputMs - quietMs);
        return undefined;
      }
      // Cut off when its writer was killed.
      if (unreadBytes > 0) return file;
    }
    return undefined;
  }

  async #look(): Promise<void> {
    const { positions, pipeline, sinceMs, clock, name, file: plain } = this.#options;
    const before = new Map(this.#files.map((file) => [file.key, file]));
    const nowMs = clock.nowMs();
    const found = await this.#folder.files();
    // It is being moved.
    if (!found) return;
    this.#lookedAtMs = nowMs;
    const keys = new Set(found.map(({ key }) => key));
    if (plain === undefined) for (const key of before.keys()) if (!keys.has(key)) positions.forget(key);
    this.#files = found.map((file) => {
      const known = before.get(file.key);
      if (known) return { ...known, ...file, sizeBytes: Math.max(file.sizeBytes, known.at) };
      let sent = positions.get(pipeline, file.key);
      if (!sent && file.modifiedMs < sinceMs) {
        sent = { stdout: file.sizeBytes, stderr: file.sizeBytes };
        positions.set(pipeline, [[file.key, sent]]);
      }
      sent ??= nothingSent;
      const idPrefix = `${hash(`${name}/${file.attempt}/${file.salt ?? file.key.slice(file.key.indexOf(':'))}`)}-`;
      return { ...file, at: Math.min(sent.stdout, sent.stderr), tailBytes: 0, sent, idPrefix };
    });
  }

  /** Returns how much was read; 0: only the beginning of a line; undefined: the file has another name by now. */
  async #readBlock(file: TrackedFile, block: Buffer): Promise<number | undefined> {
    const bytesRead = await this.#readAt(file, file.at, block);
    if (bytesRead === undefined) return undefined;
    const unread = block.subarray(0, bytesRead);
    const isLineCut = bytesRead === block.length && wholeLines(unread) === 0;
    if (isLineCut && block.length < (this.#options.maxEventBytes ?? 0))
      return this.#readBlock(file, Buffer.allocUnsafe(block.length * 2));
    const isTail = bytesRead > 0 && bytesRead === file.tailBytes;
    const whole = bytesRead === block.length || isTail ? wholeLines(unread) || bytesRead : wholeLines(unread);
    file.tailBytes = 0;
    if (whole === 0) {
      file.tailBytes = bytesRead;
      file.sizeBytes = file.at + bytesRead;
      return 0;
    }
    if (this.#attempt !== file.attempt) {
      this.#joiner.flush(true);
      this.#attempt = file.attempt;
      this.#transform = this.#options.transformOf(file.attempt);
    }
    this.#take(file, unread.subarray(0, whole));
    file.at += whole;
    file.tailBytes = bytesRead - whole;
    file.sizeBytes = Math.max(file.sizeBytes, file.at + file.tailBytes);
    this.#open.add(file.key);
    this.#lastLineMs = this.#options.clock.monotonicMs();
    return whole;
  }

  #take(file: TrackedFile, block: Buffer): void {
    const { stdout, stderr } = file.sent;
    const isResumed = file.at < Math.max(stdout, stderr);
    let isOld = true;
    this.#reading = file;
    if (this.#options.file !== undefined) {
      const nowNs = BigInt(this.#options.clock.nowMs()) * 1_000_000n;
      forEachPlainLine(block, file.at, nowNs, (line) => this.#joiner.push(file.key, line));
      return;
    }
    forEachLine(block, file.at, this.#times, (line) => {
      if (isOld && line.timeNs < this.#sinceNs) return;
      isOld = false;
      if (isResumed && line.offset < sentOf(line, file.sent)) return;
      this.#joiner.push(file.key, line);
    });
  }

  #onEvent(event: JoinedEvent): void {
    // An event of several lines may have begun in the file before.
    const isHere = this.#reading?.key === event.file;
    const file = isHere ? this.#reading : this.#files.find(({ key }) => key === event.file);
    const record = this.#transform?.(event, `${file?.idPrefix}${event.offset.toString(36)}`);
    if (!record) return;
    const { split } = this.#options;
    if (split) this.#records.push(...split(record));
    else this.#records.push(record);
  }

  /** There is nothing to read: what has waited for more lines is over. */
  #endEvents(): ReadResult | undefined {
    if (!this.#joiner.hasUnfinished) return undefined;
    const quietMs = this.#hasEnded ? Infinity : this.#options.clock.monotonicMs() - this.#lastLineMs;
    if (quietMs < eventEndMs) {
      this.#retryIn(eventEndMs - quietMs);
      return undefined;
    }
    const countBefore = this.#records.length;
    // A time to come back at is that of a file which may still get its last lines.
    this.#joiner.flush(quietMs >= lineEndMs && this.#retryAtMs === undefined);
    if (quietMs < lineEndMs && this.#joiner.hasUnfinished) this.#retryIn(lineEndMs - quietMs);
    return this.#records.length > countBefore ? { bytes: 0, marks: this.#marks(), hasMore: true } : undefined;
  }

  #marks(): Mark[] {
    const marks: Mark[] = [];
    for (const file of this.#files) {
      if (!this.#open.has(file.key)) continue;
      const { key, at, sent } = file;
      const ofNeither = this.#joiner.unfinishedFrom(key, '') ?? at;
      const upTo = (stream: 'stdout' | 'stderr'): number =>
        Math.max(sent[stream], Math.min(ofNeither, this.#joiner.unfinishedFrom(key, stream) ?? at));
      const position = { stdout: upTo('stdout'), stderr: upTo('stderr') };
      marks.push([key, position]);
      if (position.stdout >= at && position.stderr >= at) this.#open.delete(key);
    }
    return marks;
  }

  #retryIn(delayMs: number): void {
    const atMs = this.#options.clock.monotonicMs() + delayMs;
    this.#retryAtMs = Math.min(this.#retryAtMs ?? atMs, atMs);
  }
}

function sentOf({ stream }: CriLine, { stdout, stderr }: FilePosition): number {
  if (stream === 'stdout') return stdout;
  return stream === 'stderr' ? stderr : Math.max(stdout, stderr);
}

/** Undefined when its path leads to another file, or to none. */
async function readAt({ path, key }: LogFile, at: number, block: Buffer): Promise<number | undefined> {
  const handle = await open(path, 'r').catch(() => undefined);
  if (!handle) return undefined;
  try {
    if ((await handle.stat()).ino !== inodeOf(key)) return undefined;
    return (await handle.read(block, 0, block.length, at)).bytesRead;
  } finally {
    await handle.close();
  }
}

function hash(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 12);
}
