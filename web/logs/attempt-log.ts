/**
 * Streams the log of one run of a container (an attempt) to its end. If the connection breaks, as when a master is
 * killed, it reconnects and resumes. It inserts a note if log rotation may have removed lines meanwhile.
 */
import { call, Failure } from '../api/call.ts';
import { pause, persist } from '../api/persist.ts';
import type { Attempt } from './attempts.ts';
import { deletedLogsPath, findDeletedPods } from './deleted-pods.ts';
import { type LogLine, noteLine, readLine } from './line.ts';
import { Overlap } from './overlap.ts';
import { readLines } from './read-lines.ts';

/** The client reconnects after this long without a line, because it cannot tell a quiet connection from a dead one. */
const silenceMs = 60_000;
const endPauseMs = 1_000;
const retryPauseMs = 100;
const notFound = 404;
const gapNote = 'Lines may be missing here: the log was rotated while the connection was down.';

/** Where to start reading: the last lines, or everything since a given time. */
export type Beginning = { readonly tailLines: number } | { readonly sinceTime: string };

export interface AttemptLogOptions {
  readonly attempt: Attempt;
  readonly beginning: Beginning;
  /** Reads the log of the previous attempt instead. */
  readonly previous: boolean;
  /** A note to show before the first line. */
  readonly note: string;
  /**
   * Returns the attempt's current state in its pod, or undefined if a newer attempt has replaced it or the pod is gone.
   */
  readonly now: () => Attempt | undefined;
  readonly onCutOff: (isCutOff: boolean) => void;
  readonly signal: AbortSignal;
}

/**
 * Yields batches of lines until the log ends. It also yields an empty batch each time a request for the log succeeds.
 *
 * @throws Failure
 */
export async function* attemptLog(options: AttemptLogOptions): AsyncGenerator<readonly LogLine[]> {
  const { signal, now } = options;
  let { attempt } = options;
  const origin = { pod: attempt.pod, container: attempt.container };
  const overlap = new Overlap();
  let { note } = options;
  let timeMs = 0;
  for (;;) {
    const isReplaced = now() === undefined;
    const previous = options.previous || isReplaced;
    const hasEnded = previous || attempt.keptLog !== undefined;
    const { since } = overlap;
    const beginning = since ? { sinceTime: since } : options.beginning;
    const path = logPath(attempt, { ...beginning, previous, follow: !hasEnded, timestamps: true });
    const quiet = new AbortController();
    const wake = () => setTimeout(() => quiet.abort(), silenceMs);
    let timer = wake();
    try {
      const body = await open(path, AbortSignal.any([signal, quiet.signal]), options.onCutOff);
      overlap.begin();
      yield [];
      for await (const lines of readLines(body)) {
        clearTimeout(timer);
        timer = wake();
        const { fresh, isGap } = overlap.take(lines);
        if (isGap) note = gapNote;
        const read: LogLine[] = [];
        for (const line of fresh) {
          const next = readLine(origin, line, timeMs);
          timeMs = next.timeMs;
          if (note) read.push(noteLine(origin, note, timeMs));
          note = '';
          read.push(next);
        }
        if (read.length > 0) yield read;
      }
      if (hasEnded) return;
      // Wait before checking the container's state, because a log ends slightly before the pod's status shows the exit.
      await pause(endPauseMs);
      if (!now()?.isRunning) return;
    } catch (error) {
      const kept = error instanceof Failure && error.status === notFound && (await keptLogOf(attempt, signal));
      if (kept) {
        attempt = { ...attempt, keptLog: kept };
        continue;
      }
      // If the attempt has been replaced or its pod is gone, an error response usually means that its log no longer
      // exists. End without an error.
      if (error instanceof Failure && isReplaced) return;
      if (signal.aborted || error instanceof Failure) throw error;
      await pause(retryPauseMs);
    } finally {
      clearTimeout(timer);
    }
  }
}

async function open(path: string, signal: AbortSignal, onCutOff: (isCutOff: boolean) => void) {
  let isCutOff = false;
  const onRetry = () => {
    if (!isCutOff) onCutOff(true);
    isCutOff = true;
  };
  try {
    const response = await persist(() => call(path, { accept: '*/*', signal }), onRetry, signal);
    return response.body!;
  } finally {
    if (isCutOff) onCutOff(false);
  }
}

/**
 * Finds the retained log of a deleted pod. Returns undefined if none is found, if the lookup fails, or if the attempt
 * already reads a retained log.
 */
async function keptLogOf({ namespace, pod, containerId, container, keptLog }: Attempt, signal: AbortSignal) {
  if (keptLog) return undefined;
  const found = await findDeletedPods({ namespace, name: pod }, signal).catch(() => []);
  return found.find(({ uid }) => `${uid}/${container}` === containerId);
}

/** Returns the request path of one container's log. */
export function logPath(
  { namespace, pod, container, keptLog }: Pick<Attempt, 'namespace' | 'pod' | 'container' | 'keptLog'>,
  options: Readonly<Record<string, string | number | boolean>>,
): string {
  const given = Object.entries(options).filter(([, value]) => value !== false);
  const query = new URLSearchParams([['container', container], ...given.map(([name, value]) => [name, String(value)])]);
  if (keptLog) {
    query.set('namespace', namespace);
    query.set('name', pod);
    return `${deletedLogsPath}/${[keptLog.node, keptLog.id, container].map(encodeURIComponent).join('/')}?${query}`;
  }
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(pod)}/log?${query}`;
}
