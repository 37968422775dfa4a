/**
 * Sends a batch, splitting it in halves if it is too large or is rejected as invalid, and combines the failures of its
 * parts into one error.
 */
import type { LogRecord } from '../record.ts';
import { OutputError } from './output.ts';

/** The request exceeds the receiver's size limit, or the output's own `maxRequestBytes`. */
export class TooLargeError extends OutputError {
  constructor(message: string, reply?: string) {
    super(message, { isTemporary: false, reply });
  }
}

/** The receiver rejects the request's content as invalid, without identifying the events. */
export class InvalidEventsError extends OutputError {
  constructor(message: string, reply?: string) {
    super(message, { isTemporary: false, reply });
  }
}

/**
 * Limits the search for invalid events in one batch. After this many splits, a part that is rejected as invalid is
 * dropped whole.
 */
const maxSearchSplits = 256;

/**
 * Errors from `send` have indexes relative to its part.
 *
 * @throws OutputError with indexes relative to the whole batch
 */
export async function sendInParts(
  records: readonly LogRecord[],
  send: (part: readonly LogRecord[]) => Promise<void>,
): Promise<void> {
  const again: number[] = [];
  let refusedCount = 0;
  let searchSplits = 0;
  let error: OutputError | undefined;
  const maySplit = (caught: OutputError): boolean =>
    caught instanceof TooLargeError || (caught instanceof InvalidEventsError && searchSplits++ < maxSearchSplits);
  const sendPart = async (start: number, end: number): Promise<void> => {
    try {
      await send(start === 0 && end === records.length ? records : records.slice(start, end));
    } catch (caught) {
      if (!(caught instanceof OutputError)) throw caught;
      if (end - start > 1 && maySplit(caught)) {
        const middle = start + Math.ceil((end - start) / 2);
        await sendPart(start, middle);
        await sendPart(middle, end);
        return;
      }
      // Prefer a temporary error, because it determines the retry delay.
      if (!error || (caught.isTemporary && !error.isTemporary)) error = caught;
      const size = end - start;
      const failed = caught.again ?? (caught.isTemporary ? Array.from({ length: size }, (_, place) => place) : []);
      for (const place of failed) again.push(start + place);
      refusedCount += caught.refusedCount || (caught.isTemporary ? 0 : size);
    }
  };
  await sendPart(0, records.length);
  if (!error) return;
  const { summary, reply, retryAfterMs, cause } = error;
  throw new OutputError(summary, {
    reply,
    isTemporary: again.length > 0,
    refusedCount,
    cause,
    ...(again.length > 0 && { again }),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
  });
}
