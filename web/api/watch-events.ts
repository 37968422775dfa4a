/** Reads a watch's events as they arrive, one JSON document per line. */
import { call, Failure } from './call.ts';

export interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  readonly object: T;
}

/**
 * The server sends data at least once a minute on a watch that asks for bookmarks. After this long without any, the
 * connection is considered dead.
 */
const silenceMs = 90_000;

/**
 * Resolves once the watch is established. The events end when the server ends the response. The generator throws if the
 * connection breaks or stays silent.
 *
 * @throws Failure, which the generator also throws for an ERROR event
 */
export async function openWatch<T>(
  path: string,
  accept: string,
  signal: AbortSignal,
): Promise<AsyncGenerator<WatchEvent<T>>> {
  const gone = new AbortController();
  const response = await call(path, { accept, signal: AbortSignal.any([signal, gone.signal]) });
  return readEvents<T>(response.body!, gone);
}

async function* readEvents<T>(
  body: ReadableStream<Uint8Array<ArrayBuffer>>,
  gone: AbortController,
): AsyncGenerator<WatchEvent<T>> {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (;;) {
      const timer = setTimeout(() => gone.abort(), silenceMs);
      const { done, value } = await reader.read().finally(() => clearTimeout(timer));
      if (done) return;
      const lines = (rest + value).split('\n');
      rest = lines.pop()!;
      for (const line of lines) if (line !== '') yield readEvent<T>(line);
    }
  } finally {
    gone.abort();
  }
}

function readEvent<T>(line: string): WatchEvent<T> {
  const event = JSON.parse(line);
  if (event.type === 'ERROR') throw new Failure(event.object.code ?? 500, event.object.message ?? 'the watch failed');
  return event;
}
