import { expect, test } from 'vitest';
import type { Authorizer } from '../../apiserver/types.ts';
import { authorizeAgentCall } from './agent-calls.ts';

/** A fake authorizer that treats each of the user's groups as a permission of the form `VERB RESOURCE`. */
const authorizer: Authorizer = {
  authorize: ({ user, verb, resource }) =>
    user.groups.includes(`${verb} ${resource?.resource}`) ? { allowed: true } : { allowed: false, reason: '' },
};
const call = (groups: string[], method: string, path: string) =>
  authorizeAgentCall(authorizer, { user: { name: 'u', groups }, node: 'n', method, path });

test.each([
  `/content/sha256:${'a'.repeat(64)}`,
  '/removedLogs',
  '/%72emovedLogs/id/main',
  '/restart/?onlyIfOutdated=true',
  '/csi/driver/Controller/DeleteVolume',
  '/logEvents/audit',
  '/addresses',
  '/connect/shop/web/80',
])('%s is for cluster administrators only', async (path) => {
  for (const method of ['GET', 'POST'])
    await expect(call(['get nodes', 'create nodes'], method, path)).rejects.toThrow('only cluster administrators');
  await call(['* *'], 'POST', path);
});

test('exec requires the verb create, even with the method GET', async () => {
  for (const path of ['/metrics', '/stats/summary', '/logs/syslog']) await call(['get nodes'], 'GET', path);
  await expect(call(['get nodes'], 'GET', '/exec/shop/web/main')).rejects.toThrow('the verb "create"');
  await call(['create nodes'], 'GET', '/exec/shop/web/main');
});
