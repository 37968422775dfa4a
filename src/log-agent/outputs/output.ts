/** A receiver of events, as the pipeline sees it. One file or folder here for each protocol; retries and buffering are the pipeline's (`src/log-agent`), not theirs. */
import type { LogRecord } from '../record.ts';

export interface LogOutput {
  /**
   * Resolves when the receiver has confirmed all of them, or, where its protocol has no confirmation, when they are written to the connection.
   * `batchId` is the same when the same batch is sent again.
   * @throws OutputError
   */
  send(records: readonly LogRecord[], batchId: string, signal: AbortSignal): Promise<void>;
  /** Ends connections; what is being sent is given up. */
  close(): Promise<void>;
}

export interface OutputErrorDetails {
  /** The same batch may be sent again; otherwise the receiver will never take it. */
  readonly isTemporary: boolean;
  /** How long the receiver asked to be left alone. */
  readonly retryAfterMs?: number;
  /** Events of a batch that was otherwise accepted which the receiver refused for good. */
  readonly refusedCount?: number;
  /** Only these are to be sent again (their places in the batch); all if it is missing. */
  readonly again?: readonly number[];
  /** What the receiver said, in its own words. It is appended to the message. */
  readonly reply?: string | undefined;
  readonly cause?: unknown;
}

/** Says which receiver refused what, and why, in one sentence that can stand in a pipeline's status. */
export class OutputError extends Error {
  /** The message without the receiver's reply. */
  readonly summary: string;
  readonly reply: string | undefined;
  readonly isTemporary: boolean;
  readonly retryAfterMs: number | undefined;
  readonly refusedCount: number;
  readonly again: readonly number[] | undefined;

  constructor(summary: string, details: OutputErrorDetails) {
    super(details.reply ? `${summary}: ${details.reply}` : summary, { cause: details.cause });
    this.name = 'OutputError';
    this.summary = summary;
    this.reply = details.reply;
    this.isTemporary = details.isTemporary;
    this.retryAfterMs = details.retryAfterMs;
    this.refusedCount = details.refusedCount ?? 0;
    this.again = details.again;
  }
}
