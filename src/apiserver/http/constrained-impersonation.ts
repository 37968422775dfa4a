/**
 * Impersonation that is limited to certain requests (KEP-5284). The caller needs two permissions for the same mode:
 * `impersonate:MODE` on the identity, and `impersonate-on:MODE:VERB` on the request's target.
 */
import { dns1123Subdomain } from '../../api/meta/names.ts';
import { type Attributes, identities, type UserInfo } from '../types.ts';
import type { RequestInfo } from './request-info.ts';

export type ImpersonationMode = 'associated-node' | 'arbitrary-node' | 'serviceaccount' | 'user-info';

/** The identity in the impersonation headers, before implicit groups are added. */
export type Wanted = Pick<UserInfo, 'name' | 'uid' | 'groups' | 'extra'>;

export interface Account {
  readonly namespace: string;
  readonly name: string;
}

/** A part of an identity (user, group, UID or extra value), expressed as the resource on which it is authorized. */
export interface IdentityPart {
  readonly group: string;
  readonly resource: string;
  readonly name: string;
  readonly namespace?: string;
  readonly subresource?: string;
}

const authenticationGroup = 'authentication.k8s.io';
const accountPrefix = 'system:serviceaccount:';
const nodeNameExtra = 'authentication.kubernetes.io/node-name';
/** No role limits the members of these groups, so impersonating them requires unconstrained impersonation. */
const privilegedGroups: readonly string[] = [identities.mastersGroup, identities.peersOrganization];

/**
 * Returns the constrained modes in which the identity can be impersonated, narrowest first. The list is empty if only
 * unconstrained impersonation applies.
 */
export function modesOf(wanted: Wanted, caller: UserInfo): ImpersonationMode[] {
  const isNameOnly = wanted.uid === undefined && wanted.groups.length === 0 && wanted.extra === undefined;
  if (accountOf(wanted.name)) return isNameOnly ? ['serviceaccount'] : [];
  const node = nodeOf(wanted.name);
  if (node === undefined) return isPlainUser(wanted) ? ['user-info'] : [];
  if (!isNameOnly) return [];
  const own = accountOf(caller.name) && caller.extra?.[nodeNameExtra];
  return own?.length === 1 && own[0] === node ? ['associated-node', 'arbitrary-node'] : ['arbitrary-node'];
}

function isPlainUser({ groups, extra = {} }: Wanted): boolean {
  const isValid = ([key, values]: [string, readonly string[]]) =>
    /^[a-z0-9.-]+\/[^A-Z]+$/.test(key) && !values.includes('');
  return !groups.some((group) => privilegedGroups.includes(group)) && Object.entries(extra).every(isValid);
}

/** Returns the permission that the caller needs to make this request in that mode. */
export function requestAttributes(mode: ImpersonationMode, user: UserInfo, info: RequestInfo): Attributes {
  const verb = `impersonate-on:${mode}:${info.verb}`;
  if (info.kind === 'other') return { user, verb, path: info.path };
  const { resource, subresource, namespace, name, path } = info;
  return { user, verb, resource, subresource, namespace, name, path };
}

/**
 * Returns the parts of the identity that need authorization. Without a mode, they are those of unconstrained
 * impersonation.
 */
export function identityParts({ name, uid, groups, extra = {} }: Wanted, mode?: ImpersonationMode): IdentityPart[] {
  const group = mode ? authenticationGroup : '';
  const account = accountOf(name);
  const node = mode && nodeOf(name);
  const user: IdentityPart = account
    ? { group, resource: 'serviceaccounts', ...account }
    : node
      ? { group, resource: 'nodes', name: mode === 'associated-node' ? '*' : node }
      : { group, resource: 'users', name };
  return [
    user,
    ...groups.map((one) => ({ group, resource: 'groups', name: one })),
    ...Object.entries(extra).flatMap(([subresource, values]) =>
      values.map((value) => ({ group: authenticationGroup, resource: 'userextras', subresource, name: value })),
    ),
    ...(uid === undefined ? [] : [{ group: authenticationGroup, resource: 'uids', name: uid }]),
  ];
}

export function accountOf(user: string): Account | undefined {
  if (!user.startsWith(accountPrefix)) return undefined;
  const [namespace, name, ...rest] = user.slice(accountPrefix.length).split(':');
  return namespace && name && rest.length === 0 ? { namespace, name } : undefined;
}

function nodeOf(user: string): string | undefined {
  if (!user.startsWith(identities.nodeUserPrefix)) return undefined;
  const name = user.slice(identities.nodeUserPrefix.length);
  return dns1123Subdomain(name) === undefined ? name : undefined;
}
