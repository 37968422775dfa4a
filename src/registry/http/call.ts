/** An authenticated registry request, and helpers for responding to it. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { RegistryAccess, RegistryUser, RegistryVerb } from '../access.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName, type Repository } from '../repository.ts';

const defaultStalledMs = 120_000;

type Headers = Record<string, string | number | string[]>;

export interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly method: string;
  readonly query: URLSearchParams;
  readonly user: RegistryUser;
  readonly access: RegistryAccess;
  /** Aborts when the response is closed, for example because the client disconnects. */
  readonly signal: AbortSignal;
  /** See {@link whileMoving}. */
  readonly stalledMs?: number | undefined;
}

/** A request about a repository. `path` is the name as the client wrote it, for use in response URLs. */
export interface RepositoryCall extends Call {
  readonly repository: Repository;
  readonly path: string;
}

/** @throws RegistryError DENIED */
export async function mustBeAllowed({ access, user }: Call, verb: RegistryVerb, repository: Repository): Promise<void> {
  const { namespace, name } = repository;
  if (await access.may(user, verb, namespace, name)) return;
  const what = { get: 'pull from', create: 'push to', delete: 'delete from' }[verb];
  throw new RegistryError(
    'DENIED',
    `user "${user.name}" may not ${what} ${fullName(repository)}: this requires permission to ${verb} images.registry.trimast.io in namespace "${namespace}"`,
  );
}

export function answer(
  { response }: Pick<Call, 'response'>,
  status: number,
  headers: Headers = {},
  body?: Buffer,
): void {
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  response.statusCode = status;
  if (status !== 204 && !response.hasHeader('content-length')) response.setHeader('content-length', body?.length ?? 0);
  response.end(body);
}

export function answerJson(call: Pick<Call, 'response'>, value: unknown, headers: Headers = {}): void {
  answer(call, 200, { 'content-type': 'application/json', ...headers }, Buffer.from(JSON.stringify(value)));
}

/** Runs a transfer, and disconnects the client if no bytes move in either direction for `stalledMs`. */
export async function whileMoving<T>(
  { request, stalledMs = defaultStalledMs }: Pick<Call, 'request' | 'stalledMs'>,
  work: () => Promise<T>,
): Promise<T> {
  const cutOff = () => void request.destroy(new Error(`no data was transferred for ${stalledMs} ms`));
  request.setTimeout(stalledMs, cutOff);
  try {
    return await work();
  } finally {
    request.off('timeout', cutOff);
    if (!request.destroyed) request.setTimeout(0);
  }
}

/** Returns one page of the sorted list: `?n=` entries after `?last=`. Sets the `Link` header for the next page. */
export function pageOf({ query, response }: Call, path: string, all: readonly string[], maxEntries: number): string[] {
  const last = query.get('last');
  const asked = query.get('n');
  const count = asked === null ? maxEntries : Number(asked);
  if (!Number.isInteger(count) || count < 0)
    throw new RegistryError('UNSUPPORTED', `the parameter n must be a whole number of 0 or more, not "${asked}"`, {
      status: 400,
    });
  const rest = all.toSorted(byCode).filter((one) => last === null || byCode(one, last) > 0);
  const page = rest.slice(0, Math.min(count, maxEntries));
  const end = page.at(-1);
  if (page.length < rest.length && end !== undefined)
    response.setHeader('link', `<${path}?${new URLSearchParams({ last: end, n: String(page.length) })}>; rel="next"`);
  return page;
}

function byCode(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
