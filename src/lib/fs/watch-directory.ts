/** Watches a directory, and polls it instead if the host has run out of inotify instances or watches. */
import { type FSWatcher, statSync, watch } from 'node:fs';
import { type Clock, systemClock } from '../clock.ts';

const pollMs = 1_000;
const exhausted: ReadonlySet<string | undefined> = new Set(['EMFILE', 'ENFILE', 'ENOSPC']);

export interface WatchDirectoryOptions {
  /** Called once, when polling begins. */
  onPolling?(error: Error): void;
  readonly clock?: Clock;
  /** Only tests pass another. */
  readonly watch?: (directory: string, onChange: () => void) => FSWatcher;
}

/**
 * Calls `onChange` when an entry is added, removed or renamed, and possibly at other times. Returns the function that
 * stops watching. @throws Error if the directory cannot be watched for another reason, such as being missing
 */
export function watchDirectory(
  directory: string,
  onChange: () => void,
  { onPolling, clock = systemClock, watch: startWatch = watch }: WatchDirectoryOptions = {},
): () => void {
  let stop: () => void;
  const poll = (before: bigint | undefined) => {
    stop = clock.setTimer(pollMs, () => {
      const now = modified(directory);
      poll(now);
      if (now !== before) onChange();
    });
  };
  const fallBack = (error: Error) => {
    onPolling?.(error);
    // The first poll always reports a change, because one may have been missed.
    poll(-1n);
  };
  try {
    const watcher = startWatch(directory, onChange);
    stop = () => watcher.close();
    watcher.once('error', (error) => {
      watcher.close();
      fallBack(error);
    });
  } catch (error) {
    if (!exhausted.has((error as NodeJS.ErrnoException).code)) throw error;
    fallBack(error as Error);
  }
  return () => stop();
}

function modified(directory: string): bigint | undefined {
  try {
    return statSync(directory, { bigint: true }).mtimeNs;
  } catch {
    return undefined;
  }
}
