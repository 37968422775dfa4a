/**
 * Reads the log file of one container attempt. With `follow`, it continues until the attempt has exited and all its
 * output was read.
 *
 * Rotation renames the file and creates a new one at its path. The reader finishes the old file, then continues with
 * the next: the new file, or one that was rotated in between. The runtime creates the new file before it has finished
 * writing the old one, so the old one must be quiet for a moment first.
 *
 * A reader that is slower than the container opens up to {@link maxFilesAhead} rotated files in advance, so it loses
 * nothing when they are compressed and removed. If it falls further behind, it continues with the oldest uncompressed
 * file.
 */
import { type FSWatcher, watch } from 'node:fs';
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import { LogFormatter } from './log-line.ts';
import type { LogOptions } from './log-options.ts';
import { findTailOffset } from './log-tail.ts';

const readBytes = 64 * 1024;
/** The fallback poll interval. Normally the file system and the agent signal changes. */
const followPollMs = 1_000;
/**
 * The runtime may write the last output shortly after the container's exit is reported, or after it created a new file.
 */
const lastOutputDelayMs = 200;
/**
 * The maximum number of rotated files opened in advance. Open files use disk space until they are closed, even after
 * deletion.
 */
const maxFilesAhead = 10;
const openTries = 10;
const openPauseMs = 50;

/** What `follow` needs to know about the container. */
export interface LogSource {
  readonly path: string;
  /** True once the attempt that writes this log has ended. */
  ended(): boolean;
  /** Calls `onChange` when the result of `ended` may have changed. Returns a function that unsubscribes. */
  subscribe(onChange: () => void): () => void;
}

/**
 * Yields the output of `kubectl logs`, up to `limitBytes`. Without `follow`, it reads only what the file held when it
 * was opened. Ends early when `signal` aborts. @throws ENOENT without a file.
 */
export async function* readLog(source: LogSource, options: LogOptions, signal: AbortSignal): AsyncGenerator<Buffer> {
  let remainingBytes = options.limitBytes ?? Number.POSITIVE_INFINITY;
  for await (const chunk of readFormatted(source, options, signal)) {
    if (chunk.length >= remainingBytes) {
      yield chunk.subarray(0, remainingBytes);
      return;
    }
    remainingBytes -= chunk.length;
    yield chunk;
  }
}

async function* readFormatted(source: LogSource, options: LogOptions, signal: AbortSignal): AsyncGenerator<Buffer> {
  const formatter = new LogFormatter(options);
  const changes = options.follow ? new Changes(source) : undefined;
  let file = await openLog(source.path);
  /** The files that follow `file`, already opened. */
  const ahead: FileHandle[] = [];
  try {
    const { size } = await file.stat();
    // Without `follow`, stop at the initial size, because a container may write faster than its log is read.
    const endBytes = options.follow ? Number.POSITIVE_INFINITY : size;
    let offset = options.tailLines === undefined ? 0 : await findTailOffset(file, size, options.tailLines);
    let lastLook = !options.follow;
    while (!signal.aborted) {
      // Checked before reading, so that all output written before the exit is read.
      const ended = source.ended();
      const before = offset;
      for (;;) {
        const block = Buffer.allocUnsafeSlow(readBytes);
        const { bytesRead } = await file.read(block, 0, Math.min(readBytes, endBytes - offset), offset);
        if (bytesRead === 0 || signal.aborted) break;
        offset += bytesRead;
        if (changes?.takeRenamed()) await openAhead(source.path, file, ahead);
        const output = formatter.push(block.subarray(0, bytesRead));
        if (output.length > 0) yield output;
      }
      const isKnown = ahead.length > 0;
      if (changes) await openAhead(source.path, file, ahead);
      const [next] = ahead;
      if (next && !isKnown) {
        // The old file may still get output that was written between the last read and the rotation.
        if (ahead.length === 1) await changes?.wait(lastOutputDelayMs, signal, false);
      } else if (next && ahead.length === 1 && offset > before) {
        await changes?.wait(lastOutputDelayMs, signal, false);
      } else if (next) {
        await file.close();
        file = next;
        ahead.shift();
        offset = 0;
        formatter.startFile();
      } else if (lastLook) {
        return;
      } else if (ended) {
        lastLook = true;
        await changes?.wait(lastOutputDelayMs, signal, false);
      } else {
        await changes?.wait(followPollMs, signal, true);
      }
    }
  } finally {
    changes?.close();
    for (const one of ahead) await one.close();
    await file.close();
  }
}

/** Retries, because the path is briefly missing during rotation. @throws ENOENT when it stays missing */
async function openLog(path: string): Promise<FileHandle> {
  for (let tries = 1; ; tries++) {
    try {
      return await open(path, 'r');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || tries >= openTries) throw error;
      await sleep(openPauseMs);
    }
  }
}

/** Opens the files that follow `current`, in order, up to the live file or the limit. */
async function openAhead(path: string, current: FileHandle, ahead: FileHandle[]): Promise<void> {
  while (ahead.length < maxFilesAhead) {
    const next = await openRotated(path, ahead.at(-1) ?? current);
    if (!next) return;
    ahead.push(next);
  }
}

/**
 * Opens the file that follows `current`: the live file, or one that has been rotated in the meantime. Returns undefined
 * if `current` is still the live file, or the next cannot be opened yet.
 */
async function openRotated(path: string, current: FileHandle): Promise<FileHandle | undefined> {
  const [there, here] = await Promise.all([stat(path).catch(() => undefined), current.stat()]);
  if (!there || there.ino === here.ino) return undefined;
  const folder = dirname(path);
  const rotated = (await readdir(folder).catch(() => []))
    .filter((name) => name.startsWith(`${basename(path)}.`) && !/\.(gz|tmp)$/.test(name))
    .sort();
  const inodes = await Promise.all(rotated.map(async (name) => (await stat(join(folder, name)).catch(() => here)).ino));
  const position = inodes.indexOf(here.ino);
  // The oldest files are compressed and removed first. If `current` is no longer listed, the oldest remaining file
  // follows it.
  const following = rotated[position + 1];
  // The live file is briefly missing during rotation. The next check finds it.
  const isNewest = following === undefined;
  const file = await open(isNewest ? path : join(folder, following), 'r').catch(() => undefined);
  if (!file || !isNewest || (await file.stat()).ino === there.ino) return file;
  // Another rotation happened meanwhile, so there is a file in between.
  await file.close();
  return undefined;
}

/**
 * Wakes a reader when the log's directory or the container changes. A change while no reader is waiting is remembered.
 */
class Changes {
  readonly #watcher: FSWatcher | undefined;
  readonly #unsubscribe: () => void;
  #pending = false;
  #renamed = false;
  #wake: (() => void) | undefined;

  constructor(source: LogSource) {
    const changed = () => {
      this.#pending = true;
      this.#wake?.();
    };
    this.#unsubscribe = source.subscribe(changed);
    try {
      this.#watcher = watch(dirname(source.path), (event) => {
        if (event === 'rename') this.#renamed = true;
        changed();
      });
      this.#watcher.on('error', () => this.#watcher?.close());
    } catch {
      // If inotify instances have run out, polling still works.
      this.#watcher = undefined;
    }
  }

  /** Whether a file was created, renamed or removed since the last call. */
  takeRenamed(): boolean {
    const renamed = this.#renamed;
    this.#renamed = false;
    return renamed;
  }

  /** Resolves after `timeoutMs`, when `signal` aborts, or, if `onChange` is true, after a change. */
  async wait(timeoutMs: number, signal: AbortSignal, onChange: boolean): Promise<void> {
    if (signal.aborted || (onChange && this.#pending)) {
      this.#pending = false;
      return;
    }
    await new Promise<void>((resolve) => {
      const timer = setTimeout(done, timeoutMs);
      function done() {
        clearTimeout(timer);
        signal.removeEventListener('abort', done);
        resolve();
      }
      signal.addEventListener('abort', done, { once: true });
      if (onChange) this.#wake = done;
    });
    this.#wake = undefined;
    this.#pending = false;
  }

  close(): void {
    this.#watcher?.close();
    this.#unsubscribe();
  }
}
