/** The standard streams of a process in a container, whose other ends a remote client holds. */
import type { Readable, Writable } from 'node:stream';
import type { Status } from '../../api/status.ts';

export interface TerminalSize {
  readonly width: number;
  readonly height: number;
}

/**
 * The streams that a wire protocol (WebSocket or SPDY) provides to exec and attach. They apply backpressure in both
 * directions. A stream is undefined if the client did not request it.
 */
export interface ProcessStreams {
  /** Ends when the client has closed its standard input. */
  readonly stdin: Readable | undefined;
  readonly stdout: Writable | undefined;
  readonly stderr: Writable | undefined;
  /**
   * Calls `listener` with the last known terminal size, if any, and with every later one. It replaces any previous
   * listener.
   */
  onResize(listener: (size: TerminalSize) => void): void;
  /** Aborts when the client is gone. */
  readonly signal: AbortSignal;
  /** Sends the outcome, flushes and closes. Call it once, and write nothing afterwards. */
  finish(outcome: Status): Promise<void>;
}

/** The streams that the client requested in the query. */
export interface StreamSelection {
  readonly stdin: boolean;
  readonly stdout: boolean;
  /** Always false with `tty`, because a terminal has only one output. */
  readonly stderr: boolean;
  readonly tty: boolean;
}

/** The amount buffered per stream for a slow reader before the source is paused. */
export const streamBufferBytes = 64 * 1024;

/**
 * The interval between pings to the client. While the process does not read its input, the connection is not read
 * either, so its closing goes unnoticed. Pings detect a dead client within a few intervals.
 */
export const pingIntervalMs = 15_000;

/** Parses a resize message (`{"Width":80,"Height":24}`). Returns undefined if it is invalid. */
export function parseTerminalSize(text: string): TerminalSize | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  const { Width: width, Height: height } = (value ?? {}) as { Width?: unknown; Height?: unknown };
  const valid = (size: unknown): size is number =>
    Number.isInteger(size) && (size as number) > 0 && (size as number) < 65_536;
  return valid(width) && valid(height) ? { width, height } : undefined;
}

/** Remembers the last size until there is a listener. */
export class ResizeEvents {
  #last: TerminalSize | undefined;
  #listener: ((size: TerminalSize) => void) | undefined;

  emit(size: TerminalSize): void {
    this.#last = size;
    this.#listener?.(size);
  }

  listen(listener: (size: TerminalSize) => void): void {
    this.#listener = listener;
    if (this.#last) listener(this.#last);
  }
}
