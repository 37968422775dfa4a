/**
 * Handles `Impersonate-User` and related headers, with which an authorized caller acts as another user. The headers are
 * never silently ignored, because the request would then run as the caller.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { headerValues } from '../../lib/http/header-text.ts';
import { anonymousUser } from '../authentication/index.ts';
import { serviceAccountUser } from '../authentication/service-account-tokens.ts';
import { forbidden } from '../errors.ts';
import { denial } from '../target.ts';
import { type Authorizer, identities, type UserInfo } from '../types.ts';
import {
  accountOf,
  type IdentityPart,
  identityParts,
  modesOf,
  requestAttributes,
  type Wanted,
} from './constrained-impersonation.ts';
import type { RequestInfo } from './request-info.ts';

const extraPrefix = 'impersonate-extra-';

/** The maximum number of groups and extra values, counted together, that a request may impersonate. */
const maxValues = 64;

/**
 * Returns the impersonated user, or the caller if the request has no impersonation headers. `rawHeaders` alternates
 * names and values. Without `info`, only unconstrained impersonation is allowed.
 *
 * @throws ApiError Forbidden, BadRequest
 */
export async function impersonate(
  headers: readonly string[] | IncomingHttpHeaders,
  caller: UserInfo,
  authorizer: Authorizer,
  info?: RequestInfo,
): Promise<UserInfo> {
  const rawHeaders = Array.isArray(headers) ? headers : toRawHeaders(headers as IncomingHttpHeaders);
  const wanted = impersonates(rawHeaders) ? wantedBy(rawHeaders) : undefined;
  if (!wanted) return caller;
  let refusal: ApiError | undefined;
  for (const mode of modesOf(wanted, caller)) {
    if (!info || !(await authorizer.authorize(requestAttributes(mode, caller, info))).allowed) continue;
    const constraint = `impersonate:${mode}`;
    refusal = await refusalOf(authorizer, caller, constraint, identityParts(wanted, mode));
    if (refusal) continue;
    const isNode = mode === 'associated-node' || mode === 'arbitrary-node';
    const groups = groupsOf(isNode ? { ...wanted, groups: [identities.nodesGroup] } : wanted);
    return { ...wanted, groups, impersonationConstraint: constraint };
  }
  const unconstrained = await refusalOf(authorizer, caller, 'impersonate', identityParts(wanted));
  if (unconstrained) throw refusal ?? unconstrained;
  return { ...wanted, groups: groupsOf(wanted) };
}

/** @throws ApiError BadRequest */
function wantedBy(rawHeaders: readonly string[]): Wanted | undefined {
  const headers = headerValues(rawHeaders);
  const name = headers.get('impersonate-user')?.[0] || undefined;
  const uid = headers.get('impersonate-uid')?.[0] || undefined;
  const groups = headers.get('impersonate-group')?.filter((group) => group !== '') ?? [];
  const extra = extraOf(headers);
  if (name === undefined) {
    if (groups.length === 0 && uid === undefined && Object.keys(extra).length === 0) return undefined;
    throw new ApiError('BadRequest', 'requested impersonation of groups, uid or extra without impersonating a user');
  }
  if (groups.length + Object.values(extra).flat().length > maxValues) {
    throw new ApiError('BadRequest', `a request may impersonate at most ${maxValues} groups and extra values in total`);
  }
  return { name, groups, ...(uid !== undefined && { uid }), ...(Object.keys(extra).length > 0 && { extra }) };
}

/** Returns the error for the first part of the identity that the user may not impersonate, if any. */
async function refusalOf(
  authorizer: Authorizer,
  user: UserInfo,
  verb: string,
  parts: readonly IdentityPart[],
): Promise<ApiError | undefined> {
  for (const { group, resource: type, ...rest } of parts) {
    const resource = { group, version: 'v1', resource: type };
    const attributes = { ...rest, user, verb, resource, path: '' };
    if (!(await authorizer.authorize(attributes)).allowed)
      return forbidden(resource, rest.name, denial(attributes, ''));
  }
  return undefined;
}

/** Returns the requested groups plus the implicit ones, such as `system:authenticated`. */
function groupsOf({ name, groups }: Wanted): string[] {
  const account = accountOf(name);
  const given = account && groups.length === 0 ? serviceAccountUser(account.namespace, account.name).groups : groups;
  if (name === anonymousUser.name) return [...new Set([...given, identities.unauthenticatedGroup])];
  if (given.includes(identities.unauthenticatedGroup)) return [...given];
  return [...new Set([...given, identities.authenticatedGroup])];
}

function impersonates(rawHeaders: readonly string[]): boolean {
  for (let at = 0; at < rawHeaders.length; at += 2) if (/^impersonate-/i.test(rawHeaders[at]!)) return true;
  return false;
}

/** Parses the `Impersonate-Extra-KEY` headers. Keys arrive in lower case, percent-encoded where necessary. */
function extraOf(headers: ReadonlyMap<string, readonly string[]>): Record<string, string[]> {
  const extra: Record<string, string[]> = {};
  for (const [header, values] of headers) {
    if (header.startsWith(extraPrefix)) extra[safelyDecoded(header.slice(extraPrefix.length))] = [...values];
  }
  return extra;
}

function safelyDecoded(key: string): string {
  try {
    return decodeURIComponent(key);
  } catch {
    return key;
  }
}

/** Node.js joins repeated headers with commas, so groups and extra values are split there. */
function toRawHeaders(headers: IncomingHttpHeaders): string[] {
  return Object.entries(headers).flatMap(([name, value = []]) => {
    const isList = /^impersonate-(group|extra-)/.test(name);
    const values = [value].flat().flatMap((one) => (isList ? one.split(',') : [one]));
    return values.flatMap((one) => [name, one.trim()]);
  });
}
