/** Finds the failed events in a bulk response, and builds the error that reports them. Pure. */
import { OutputError } from '../output.ts';

interface BulkAnswer {
  readonly errors?: boolean;
  readonly items?: readonly {
    readonly create?: {
      readonly status?: number;
      readonly error?: { readonly type?: string; readonly reason?: string };
    };
  }[];
}

const isThere = 409;
/**
 * Matches errors caused by the event itself. Status 400 alone is not enough: a closed index and an exceeded shard limit
 * also cause that status.
 */
const aboutEvent =
  /^413 |^400 (\w*(mapp|pars|invalid_index_name)\w*:|illegal_argument_exception: .*(mapper|mapping|field|immense term))/is;

export interface FailedItem {
  /** The event's index in the request. */
  readonly place: number;
  /** Whether the event itself caused the error, so that resending it unchanged is pointless. */
  readonly isPermanent: boolean;
  readonly reason: string;
}

/** @throws OutputError if the text is not a bulk response, or reports errors without one result for each event */
export function failedItems(text: string, receiver: string, count: number): FailedItem[] {
  const { errors, items = [] } = read(text, receiver);
  if (errors === false) return [];
  if (!Array.isArray(items) || items.length !== count)
    throw new OutputError(`${receiver} did not return a result for each of the ${count} events`, { isTemporary: true });
  return items.flatMap((item, place) => {
    const { status = 0, error } = item?.create ?? {};
    if ((status >= 200 && status < 300) || status === isThere) return [];
    const reason = `${status} ${error?.type}: ${error?.reason}`;
    return { place, reason, isPermanent: aboutEvent.test(reason) };
  });
}

/** Returns the error for a batch with failed items. `failed` must not be empty. */
export function errorOf(failed: readonly FailedItem[], receiver: string, count: number): OutputError {
  const again = failed.flatMap(({ place, isPermanent }) => (isPermanent ? [] : place)).sort((a, b) => a - b);
  const message = `${receiver} did not accept ${failed.length} of ${count} events`;
  const isTemporary = again.length > 0;
  return new OutputError(message, {
    isTemporary,
    reply: failed[0]!.reason,
    refusedCount: failed.length - again.length,
    ...(isTemporary && { again }),
  });
}

function read(text: string, receiver: string): BulkAnswer {
  try {
    const answer = JSON.parse(text);
    if (typeof answer === 'object' && answer !== null) return answer;
  } catch {
    // Invalid JSON is reported by the `throw` below.
  }
  throw new OutputError(`${receiver} did not return an Elasticsearch bulk response; check the URL`, {
    isTemporary: true,
  });
}

/**
 * The output does not call this. It is kept because an earlier release exported it.
 *
 * @throws OutputError unless all events were accepted
 */
export function judgeItems(text: string, receiver: string, count: number): void {
  const failed = failedItems(text, receiver, count);
  if (failed.length > 0) throw errorOf(failed, receiver, count);
}
