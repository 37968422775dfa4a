/**
 * Reads one log (a container's, a node file or a spool) for one pipeline, across restarts and rotations, starting at
 * the saved positions.
 *  Reading does not advance the saved positions. {@link ContainerLog.read} returns the positions reached (marks), which
 *  the caller saves once the receiver has confirmed; until then {@link ContainerLog.rewind} undoes the read. The
 *  runtime creates a new file before it finishes writing the old one, so the reader leaves a file only after it has
 *  been quiet for a moment, and rechecks it as long as it exists.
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

/** The size of a read buffer. A longer line is passed on in parts, unless `maxEventBytes` allows a larger buffer. */
export const blockBytes = 256 * 1024;
const lastOutputMs = 300;
/** A multi-line event is complete when no line has arrived for this long. */
const eventEndMs = 1_000;
/**
 * A partial line counts as complete after this long, because the runtime also marks a container's last output as
 * partial if it lacks a line feed.
 */
const lineEndMs = 5_000;

export interface ContainerLogOptions {
  /** The pipeline's name. */
  readonly pipeline: string;
  readonly folder: string;
  /**
   * The path of a plain log file that is not in the CRI format, such as a node file. Content that predates the pipeline
   * is not sent.
   */
  readonly file?: string | undefined;
  /** Whether that file appeared after the pipeline started, in which case all of it is sent. */
  readonly isNewFile?: boolean | undefined;
  /** Events of up to this size reach the transform unsplit. Defaults to `maxEventLength`. */
  readonly maxEventBytes?: number | undefined;
  /** Splits a transformed record into several. */
  readonly split?: ((record: LogRecord) => readonly LogRecord[]) | undefined;
  /** The log's name, from which the ids of its records are derived. It must be stable across restarts. */
  readonly name: string;
  /** The rule for joining lines. If undefined, every line is an event. */
  readonly lines: LineRule | undefined;
  /** `attempt` is the container's restart count. */
  readonly transformOf: (attempt: number) => Transform;
  /**
   * Files last modified before this time are skipped. In the CRI format, so are leading lines with an older timestamp.
   */
  readonly sinceMs: number;
  readonly positions: Positions;
  readonly clock: Clock;
}

export type Mark = readonly [file: string, position: FilePosition];

export interface ReadResult {
  readonly bytes: number;
  /** The positions reached, to be saved once the records are delivered. */
  readonly marks: readonly Mark[];
  /** Whether to read again immediately. Otherwise wait for a file change or {@link ContainerLog.retryAtMs}. */
  readonly hasMore: boolean;
}

interface TrackedFile extends LogFile {
  /** The next byte to read. */
  at: number;
  /** The bytes after `at` that do not form a complete line yet. */
  tailBytes: number;
  /** The file's saved position when this reader began to track it, or resumed after a rewind. */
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
  /** The keys of the files that have been read past the last position returned in a {@link ReadResult}. */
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

  /** Marks the log as finished because the container is gone. `folder` is where its files are now. */
  end(folder: string): void {
    this.#folder.path = folder;
    this.#hasEnded = true;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** The monotonic time at which to read again even if no file changes, as of the last {@link read}. */
  get retryAtMs(): number | undefined {
    return this.#retryAtMs;
  }

  /**
   * Appends the next events to `records`, using `block` as the read buffer. Returns undefined if nothing is available.
   * Calls must not overlap.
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

  /** Makes the next read start again from the saved positions. */
  rewind(): void {
    this.#joiner.reset();
    this.#open.clear();
    this.#files = [];
  }

  /**
   * Returns the oldest file with unread data. Returns undefined if there is none, or while an older file may still
   * receive its last lines.
   */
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
      // Also read an incomplete last line: its writer was killed and will not finish it.
      if (unreadBytes > 0) return file;
    }
    return undefined;
  }

  async #look(): Promise<void> {
    const { positions, pipeline, sinceMs, clock, name, file: plain } = this.#options;
    const before = new Map(this.#files.map((file) => [file.key, file]));
    const nowMs = clock.nowMs();
    const found = await this.#folder.files();
    // The directory cannot be listed, for example while it is being moved.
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

  /**
   * Reads the file's next block and returns the number of bytes consumed: 0 if there is only an incomplete line,
   * undefined if the path is gone or now has other content.
   */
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
    // A multi-line event may have begun in the previous file.
    const isHere = this.#reading?.key === event.file;
    const file = isHere ? this.#reading : this.#files.find(({ key }) => key === event.file);
    const record = this.#transform?.(event, `${file?.idPrefix}${event.offset.toString(36)}`);
    if (!record) return;
    const { split } = this.#options;
    if (split) this.#records.push(...split(record));
    else this.#records.push(record);
  }

  /** Called when there is nothing to read. Emits the events that have waited long enough for more lines. */
  #endEvents(): ReadResult | undefined {
    if (!this.#joiner.hasUnfinished) return undefined;
    const quietMs = this.#hasEnded ? Infinity : this.#options.clock.monotonicMs() - this.#lastLineMs;
    if (quietMs < eventEndMs) {
      this.#retryIn(eventEndMs - quietMs);
      return undefined;
    }
    const countBefore = this.#records.length;
    // If a retry is pending, a file may still receive its last lines, so keep partial lines.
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

/**
 * Reads into `block` and returns the byte count, or undefined if the path cannot be opened or now refers to another
 * file.
 */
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
