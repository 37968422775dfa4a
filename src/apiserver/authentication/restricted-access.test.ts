import { expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { admin, createTestApi, pod } from '../testing/test-api.ts';
import { anonymousUser } from './index.ts';

test.each([
  ['rbac', '/version', true],
  ['health', '/version', false],
  ['health', '/readyz', true],
  ['health', '/readyzzz', false],
] as const)(
  'with anonymous access set to "%s", a caller without credentials may get %s: %s',
  async (anonymous, path, isOpen) => {
    const { api } = await createTestApi({ anonymous, policy: true });
    expect((await api.authorizer.authorize({ user: anonymousUser, verb: 'get', path })).allowed).toBe(isOpen);
    const authenticate = () => api.authenticator.requireCredentials(anonymousUser, () => path);
    if (isOpen) authenticate();
    else expect(authenticate).toThrow('Unauthorized');
  },
);

test.each([
  [true, 365 * 24 * 3_600],
  [false, 3_607],
])("with extendTokens: %s, a pod's token is valid for %i s", async (extendTokens, seconds) => {
  const { api, client } = await createTestApi({ extendTokens });
  await client.create(resources.pods, pod('a'));
  const spec = { expirationSeconds: 3_607, boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: 'a' } };
  const object = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec };
  const { status } = await api.requestToken(
    { user: admin },
    { resource: resources.serviceAccounts, subresource: 'token', namespace: 'default', name: 'default' },
    { object },
  );
  const { exp, iat } = JSON.parse(Buffer.from(status!.token.split('.')[1]!, 'base64url').toString());
  expect(exp - iat).toBe(seconds);
});
