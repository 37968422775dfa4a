/**
 * The interface of a log output, with one implementation per protocol. An output may resend within one `send`, for
 * example to another receiver, but buffering and delayed retries belong to the pipeline.
 */
import type { LogRecord } from '../record.ts';

export interface LogOutput {
  /**
   * Resolves when the receiver has confirmed all records or, for an output that uses no confirmations, when they are
   * written to the connection or file. `batchId` is the same when the same batch is sent again.
   *
   * @throws OutputError
   */
  send(records: readonly LogRecord[], batchId: string, signal: AbortSignal): Promise<void>;
  /** Closes the connections. Sends in progress are aborted or, for a file, completed. */
  close(): Promise<void>;
}

export interface OutputErrorDetails {
  /**
   * Whether any events of the batch should be retried. If false, the events that the receiver did not accept are
   * dropped.
   */
  readonly isTemporary: boolean;
  /**
   * The retry delay: the one that the receiver requested, or a long pause after an error that indicates wrong settings.
   */
  readonly retryAfterMs?: number;
  /** The number of events that the receiver refused permanently, if it is known. */
  readonly refusedCount?: number;
  /** For a temporary error, the batch indexes of the events to retry. If absent, all are retried. */
  readonly again?: readonly number[];
  /** The receiver's own error text, which is appended to the message. */
  readonly reply?: string | undefined;
  readonly cause?: unknown;
}

/** A failed send. The message names the receiver and the reason in one sentence, suitable for a pipeline's status. */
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
