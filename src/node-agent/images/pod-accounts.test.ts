import { expect, test } from 'vitest';
import { PodAccounts } from './pod-accounts.ts';

const pod = {
  metadata: { namespace: 'team', name: 'web', uid: 'u1' },
  spec: { serviceAccountName: 'runner', containers: [] },
};
const accounts = new PodAccounts(
  () => ['10.0.0.1:6443'],
  async ({ serviceAccount, audience }) => ({
    token: `${serviceAccount} for ${audience}`,
    expiresAtMs: 0,
  }),
);

test('a pod authenticates to the built-in registry with its service account token', async () => {
  expect(await accounts.credential('10.0.0.1:6443/team/app:1', pod as never)).toEqual({
    auth: { username: 'pod', password: 'runner for registry.trimast.io' },
    secret: accounts.reference('10.0.0.1:6443/team/app:1', pod as never),
  });
});

test.each(['docker.io/team/app', '10.0.0.1:64430/team/app', 'evil/10.0.0.1:6443/app', '10.0.0.1:6443'])(
  'sends no service account token to another registry: %s',
  async (image) => expect(await accounts.credential(image, pod as never)).toBeUndefined(),
);
