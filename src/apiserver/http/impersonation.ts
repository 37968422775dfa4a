/** `Impersonate-User` and its kin: one who may, acts as somebody else. Never passed over in silence: that would act as the caller. */
import { ApiError } from '../../api/status.ts';
import { headerValues } from '../../lib/http/header-text.ts';
import { anonymousUser } from '../authentication/index.ts';
import { serviceAccountUser } from '../authentication/service-account-tokens.ts';
import { type Authorizer, identities, type UserInfo } from '../types.ts';

const extraPrefix = 'impersonate-extra-';
const accountPrefix = 'system:serviceaccount:';

/** Most groups, and values of extra, that a request may ask for. */
const maxValues = 64;

/** `rawHeaders`: names and values by turns. @throws ApiError Forbidden, BadRequest */
export async function impersonate(
  rawHeaders: readonly string[],
  caller: UserInfo,
  authorizer: Authorizer,
): Promise<UserInfo> {
  if (!impersonates(rawHeaders)) return caller;
  const headers = headerValues(rawHeaders);
  const name = headers.get('impersonate-user')?.[0] || undefined;
  const uid = headers.get('impersonate-uid')?.[0] || undefined;
  const groups = headers.get('impersonate-group')?.filter((group) => group !== '') ?? [];
  const extra = extraOf(headers);
  if (name === undefined) {
    if (groups.length === 0 && uid === undefined && Object.keys(extra).length === 0) return caller;
    throw new ApiError('BadRequest', 'requested impersonation of groups, uid or extra without impersonating a user');
  }
  if (groups.length + Object.values(extra).flat().length > maxValues) {
    throw new ApiError('BadRequest', `more than ${maxValues} groups and values of extra to impersonate`);
  }
  const check = (resource: string, asked: string, place: Place = {}) =>
    mayActAs(authorizer, caller, resource, asked, place);
  const account = accountOf(name);
  if (account) await check('serviceaccounts', account.name, { namespace: account.namespace });
  else await check('users', name);
  for (const group of groups) await check('groups', group);
  for (const [key, values] of Object.entries(extra)) {
    for (const value of values) await check('userextras', value, { group: authenticationGroup, subresource: key });
  }
  if (uid !== undefined) await check('uids', uid, { group: authenticationGroup });
  return {
    name,
    groups: groupsOf(name, groups, account),
    ...(uid !== undefined && { uid }),
    ...(Object.keys(extra).length > 0 && { extra }),
  };
}

const authenticationGroup = 'authentication.k8s.io';

interface Place {
  readonly group?: string;
  readonly namespace?: string;
  readonly subresource?: string;
}

async function mayActAs(
  authorizer: Authorizer,
  user: UserInfo,
  resource: string,
  name: string,
  { group = '', namespace, subresource }: Place,
): Promise<void> {
  const decision = await authorizer.authorize({
    user,
    verb: 'impersonate',
    resource: { group, version: 'v1', resource },
    namespace,
    subresource,
    name,
    path: '',
  });
  if (decision.allowed) return;
  const full = subresource === undefined ? resource : `${resource}/${subresource}`;
  const scope = namespace === undefined ? 'at the cluster scope' : `in the namespace "${namespace}"`;
  const qualified = group === '' ? resource : `${resource}.${group}`;
  throw new ApiError(
    'Forbidden',
    `${qualified} ${JSON.stringify(name)} is forbidden: User "${user.name}" cannot impersonate resource "${full}" in API group "${group}" ${scope}`,
    { name, ...(group !== '' && { group }), kind: resource },
  );
}

/** What everybody of that kind belongs to comes by itself. */
function groupsOf(name: string, groups: readonly string[], account: Account | undefined): string[] {
  const given = account && groups.length === 0 ? serviceAccountUser(account.namespace, account.name).groups : groups;
  if (name === anonymousUser.name) return [...new Set([...given, identities.unauthenticatedGroup])];
  if (given.includes(identities.unauthenticatedGroup)) return [...given];
  return [...new Set([...given, identities.authenticatedGroup])];
}

interface Account {
  readonly namespace: string;
  readonly name: string;
}

function accountOf(user: string): Account | undefined {
  if (!user.startsWith(accountPrefix)) return undefined;
  const [namespace, name, ...rest] = user.slice(accountPrefix.length).split(':');
  return namespace && name && rest.length === 0 ? { namespace, name } : undefined;
}

function impersonates(rawHeaders: readonly string[]): boolean {
  for (let at = 0; at < rawHeaders.length; at += 2) if (/^impersonate-/i.test(rawHeaders[at]!)) return true;
  return false;
}

/** Keys come in lower case, percent-encoded where they must be. */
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
