import { expect, test } from 'vitest';
import type { PolicyRule } from '../authorization/rbac/rules.ts';
import { createTestApi, grant } from '../testing/test-api.ts';
import { impersonate } from './impersonation.ts';
import { parseRequestInfo } from './request-info.ts';

const pods = '/api/v1/namespaces/default/pods';
const agent = 'system:serviceaccount:default:agent';

/**
 * Sets up a caller on node n1 that may list pods while impersonating, in mode `mode`, an identity that the rule
 * `identity` matches.
 */
async function deputy(mode: string, identity: Partial<PolicyRule>) {
  const { api, client } = await createTestApi();
  await grant(client, agent, { verbs: [`impersonate-on:${mode}:list`], apiGroups: [''], resources: ['pods'] });
  const rule = { verbs: [`impersonate:${mode}`], apiGroups: ['authentication.k8s.io'], ...identity };
  const caller = { ...(await grant(client, agent, rule)), extra: { 'authentication.kubernetes.io/node-name': ['n1'] } };
  return (user: string, more: readonly string[] = [], method = 'GET', path = pods) => {
    const info = parseRequestInfo(method, path, new URLSearchParams());
    return impersonate(['Impersonate-User', user, ...more], caller, api.authorizer, info);
  };
}

test('constrained impersonation needs permission for both the identity and the request', async () => {
  const actAs = await deputy('user-info', { resources: ['users'], resourceNames: ['ann'] });
  const impersonationConstraint = 'impersonate:user-info';
  expect(await actAs('ann')).toEqual({ name: 'ann', groups: ['system:authenticated'], impersonationConstraint });
  await expect(actAs('bob')).rejects.toThrow('cannot impersonate:user-info resource "users"');
  await expect(actAs('ann', ['Impersonate-Group', 'team'])).rejects.toThrow('resource "groups"');
  await expect(actAs('ann', ['Impersonate-Uid', '7'])).rejects.toThrow('resource "uids"');
  await expect(actAs('ann', [], 'DELETE')).rejects.toThrow('cannot impersonate resource "users"');
  await expect(actAs('ann', [], 'GET', '/api/v1/secrets')).rejects.toThrow('cannot impersonate resource');
  await expect(actAs('ann', [], 'GET', '/metrics')).rejects.toThrow('cannot impersonate resource');
});

test('the user-info mode rejects nodes, service accounts, privileged groups and extra keys without a domain, even with a wildcard role', async () => {
  const actAs = await deputy('user-info', { resources: ['*'] });
  await actAs('ann', ['Impersonate-Group', 'team', 'Impersonate-Extra-a.test%2Fscope', 'x']);
  for (const user of ['system:node:n1', agent]) await expect(actAs(user)).rejects.toThrow('is forbidden');
  for (const more of [
    ['Impersonate-Group', 'system:masters'],
    ['Impersonate-Group', 'trimast:masters'],
    ['Impersonate-Extra-scope', 'x'],
  ])
    await expect(actAs('ann', more)).rejects.toThrow('is forbidden');
});

test('in associated-node mode, a pod may impersonate only its own node, and gets only the groups of a node', async () => {
  const actAs = await deputy('associated-node', { resources: ['nodes'] });
  expect((await actAs('system:node:n1')).groups).toEqual(['system:nodes', 'system:authenticated']);
  await expect(actAs('system:node:n2')).rejects.toThrow('is forbidden');
  await expect(actAs('system:node:n1', ['Impersonate-Group', 'team'])).rejects.toThrow('is forbidden');
});

test.each([
  ['arbitrary-node', 'nodes', 'system:node:'],
  ['serviceaccount', 'serviceaccounts', 'system:serviceaccount:default:'],
])("impersonation in mode %s is limited to the role's resourceNames", async (mode, resource, prefix) => {
  const actAs = await deputy(mode, { resources: [resource], resourceNames: ['a'] });
  expect((await actAs(`${prefix}a`)).impersonationConstraint).toBe(`impersonate:${mode}`);
  await expect(actAs(`${prefix}b`)).rejects.toThrow('is forbidden');
});
