/**
 * Paginates lists. A token is the ID of the previous page's last entry, so additions and removals do not shift the
 * pages.
 */
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';

export interface Page<R> {
  readonly entries: readonly R[];
  /** Empty on the last page. */
  readonly nextToken: string;
}

/** A `maxEntries` of 0 means no limit. @throws GrpcError ABORTED for an invalid token */
export function pageOf<R extends { id: string }>(all: readonly R[], maxEntries: number, token: string): Page<R> {
  if (maxEntries < 0) throw new GrpcError(grpcStatus.invalidArgument, 'max_entries is negative');
  if (token !== '' && !isToken(token)) throw new GrpcError(grpcStatus.aborted, 'the starting_token is invalid');
  const left = all.filter(({ id }) => id > token).sort((a, b) => (a.id < b.id ? -1 : 1));
  const entries = maxEntries === 0 ? left : left.slice(0, maxEntries);
  return { entries, nextToken: entries.length < left.length ? entries.at(-1)!.id : '' };
}

function isToken(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);
}
