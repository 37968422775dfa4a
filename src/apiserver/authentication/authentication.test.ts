import { generateKeyPairSync, webcrypto, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { x509 } from '../../pki/x509-library.ts';
import { startHttpHarness } from '../testing/http-harness.ts';
import { certificateUser } from './client-certificate.ts';
import { parseServiceAccountKeys } from './service-account-keys.ts';

let http: Awaited<ReturnType<typeof startHttpHarness>>;
const accounts = '/api/v1/namespaces/default/serviceaccounts';

beforeEach(async () => {
  http = await startHttpHarness();
  await http.call('POST', accounts, { body: { metadata: { name: 'robot' } } });
});
afterEach(() => http.stop());

const request = (spec: object = {}, name = 'robot') =>
  http.call('POST', `${accounts}/${name}/token`, { body: { spec } });

async function whoAmI(token: string) {
  const headers = { authorization: `Bearer ${token}` };
  const path = '/apis/authentication.k8s.io/v1/tokenreviews';
  const review = await http.call('POST', path, { body: { spec: { token } } });
  const used = await http.call('GET', '/api/v1/namespaces/default/pods', { as: 'none', headers });
  return { review: review.body.status, used };
}

test('a token authenticates as its account with its groups, until the account is deleted', async () => {
  const { status, body } = await request();
  expect(status).toBe(201);
  expect(body.spec).toMatchObject({
    audiences: ['https://kubernetes.default.svc.cluster.local'],
    expirationSeconds: 3600,
  });
  const { review, used } = await whoAmI(body.status.token);
  expect(review).toMatchObject({
    authenticated: true,
    user: {
      username: 'system:serviceaccount:default:robot',
      groups: ['system:serviceaccounts', 'system:serviceaccounts:default', 'system:authenticated'],
    },
  });
  expect(used.body).toMatchObject({
    code: 403,
    message: expect.stringContaining('"system:serviceaccount:default:robot"'),
  });
  await http.call('DELETE', `${accounts}/robot`);
  await http.call('POST', accounts, { body: { metadata: { name: 'robot' } } });
  const later = await whoAmI(body.status.token);
  expect(later.review.authenticated).toBe(false);
  expect(later.used.status).toBe(401);
});

test('a pod-bound token names the pod, and is invalid after the pod is deleted', async () => {
  const pods = '/api/v1/namespaces/default/pods';
  const spec = { serviceAccountName: 'robot', containers: [{ name: 'a', image: 'b' }] };
  const pod = await http.call('POST', pods, { body: { metadata: { name: 'p' }, spec } });
  const boundObjectRef = { kind: 'Pod', apiVersion: 'v1', name: 'p', uid: pod.body.metadata.uid };
  const { body } = await request({ boundObjectRef });
  expect((await whoAmI(body.status.token)).review.user.extra).toMatchObject({
    'authentication.kubernetes.io/pod-name': ['p'],
    'authentication.kubernetes.io/pod-uid': [pod.body.metadata.uid],
  });
  expect((await request({ boundObjectRef: { ...boundObjectRef, uid: 'other' } })).status).toBe(409);
  expect((await request({ boundObjectRef: { kind: 'Pod', apiVersion: 'v1', name: 'none' } })).status).toBe(404);
  await http.call('DELETE', `${pods}/p?gracePeriodSeconds=0`);
  expect((await whoAmI(body.status.token)).review.authenticated).toBe(false);
});

test('the API rejects a token for another audience', async () => {
  const { body } = await request({ audiences: ['vault'] });
  const { review, used } = await whoAmI(body.status.token);
  expect(review.authenticated).toBe(false);
  expect(used.status).toBe(401);
  const path = '/apis/authentication.k8s.io/v1/tokenreviews';
  const asked = await http.call('POST', path, {
    body: { spec: { token: body.status.token, audiences: ['vault', 'x'] } },
  });
  expect(asked.body.status).toMatchObject({ authenticated: true, audiences: ['vault'] });
});

test('forged, truncated and malformed tokens get a 401', async () => {
  const { body } = await request();
  const [head, payload, signature] = body.status.token.split('.');
  const claims = JSON.parse(Buffer.from(payload, 'base64url').toString());
  const other = Buffer.from(JSON.stringify({ ...claims, sub: 'system:serviceaccount:kube-system:admin' }));
  for (const token of [
    `${head}.${other.toString('base64url')}.${signature}`,
    `${head}.${payload}.`,
    `${Buffer.from('{"alg":"none"}').toString('base64url')}.${payload}.`,
    'x',
    '',
    'a'.repeat(20_000),
  ]) {
    const headers = { authorization: `Bearer ${token}` };
    expect((await http.call('GET', '/version', { as: 'none', headers })).status).toBe(401);
  }
});

test('accepts a token in a WebSocket subprotocol and does not echo it', async () => {
  const { body } = await request();
  const token = `base64url.bearer.authorization.k8s.io.${Buffer.from(body.status.token).toString('base64url')}`;
  const open = (protocols: string[]) => {
    const url = `wss://127.0.0.1:${http.server.port}/api/v1/namespaces/default/configmaps?watch=true`;
    return new WebSocket(url, protocols, http.tlsOf('none') as object).on('error', () => undefined);
  };
  const refused = async (protocols: string[]) => {
    const [, answer] = await once(open(protocols), 'unexpected-response');
    return `${answer.statusCode} ${Buffer.concat(await answer.toArray())}`;
  };
  expect(await refused([token, 'json'])).toMatch(/^403 .*system:serviceaccount:default:robot/);
  expect(await refused([token])).toMatch(/^401/);
  const roles = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings';
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' };
  const subjects = [{ kind: 'ServiceAccount', name: 'robot', namespace: 'default' }];
  expect((await http.call('POST', roles, { body: { metadata: { name: 'r' }, roleRef, subjects } })).status).toBe(201);
  const socket = open([token, 'json']);
  await once(socket, 'open');
  expect(socket.protocol).toBe('json');
  socket.terminate();
});

test("a certificate's subject may carry the user's UID", async () => {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: 'CN=ann, 1.3.6.1.4.1.57683.2=id-7',
    keys: await webcrypto.subtle.generateKey(algorithm, false, ['sign', 'verify']),
    signingAlgorithm: algorithm,
  });
  const { subject } = new X509Certificate(certificate.toString('pem')).toLegacyObject();
  expect(certificateUser({ authorized: true, subject })).toMatchObject({ name: 'ann', uid: 'id-7' });
});

test('rejects invalid and unauthorized token requests', async () => {
  const ofAnother = { metadata: { uid: 'deleted' }, spec: {} };
  expect((await http.call('POST', `${accounts}/robot/token`, { body: ofAnother })).status).toBe(409);
  expect((await request({ expirationSeconds: 60 })).body.details.causes[0]).toMatchObject({
    field: 'spec.expirationSeconds',
  });
  expect((await request({}, 'nobody')).status).toBe(404);
  expect((await request({ boundObjectRef: { kind: 'ConfigMap', apiVersion: 'v1', name: 'x' } })).status).toBe(400);
  expect((await http.call('POST', `${accounts}/robot/token`, { as: 'eve', body: {} })).status).toBe(403);
});

test('the OIDC discovery documents publish the token verification keys', async () => {
  const configuration = await http.call('GET', '/.well-known/openid-configuration');
  expect(configuration.body).toMatchObject({ id_token_signing_alg_values_supported: ['ES256'] });
  const keys = await http.call('GET', '/openid/v1/jwks', { headers: { accept: 'application/jwk-set+json' } });
  const { body } = await request();
  const { kid } = JSON.parse(Buffer.from(body.status.token.split('.')[0], 'base64url').toString());
  expect(JSON.parse(keys.text).keys).toMatchObject([{ kid, kty: 'EC', use: 'sig' }]);
});

test('after a key rotation, a new key signs and the old key still verifies', () => {
  const pem = () =>
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const [old, young] = [pem(), pem()];
  const before = parseServiceAccountKeys(old, 'keys');
  const after = parseServiceAccountKeys(young + old, 'keys');
  expect(after.signing.id).not.toBe(before.signing.id);
  expect(after.verification.map(({ id }) => id)).toContain(before.signing.id);
  expect(() => parseServiceAccountKeys('', 'keys')).toThrow('"keys" holds no private key');
});

test('a bootstrap token authenticates until it expires', async () => {
  const data = (fields: Record<string, string>) =>
    Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, Buffer.from(value).toString('base64')]));
  const secret = (id: string, more: Record<string, string>) => ({
    metadata: { name: `bootstrap-token-${id}` },
    type: 'bootstrap.kubernetes.io/token',
    data: data({
      'token-id': id,
      'token-secret': '0123456789abcdef',
      'usage-bootstrap-authentication': 'true',
      ...more,
    }),
  });
  const secrets = '/api/v1/namespaces/kube-system/secrets';
  await http.call('POST', secrets, { body: secret('aaaaaa', { 'auth-extra-groups': 'system:bootstrappers:x' }) });
  await http.call('POST', secrets, { body: secret('bbbbbb', { expiration: '2020-01-01T00:00:00Z' }) });
  expect((await whoAmI('aaaaaa.0123456789abcdef')).review).toMatchObject({
    authenticated: true,
    user: { username: 'system:bootstrap:aaaaaa', groups: expect.arrayContaining(['system:bootstrappers:x']) },
  });
  const reviewFor = async (...audiences: string[]) => {
    const body = { spec: { token: 'aaaaaa.0123456789abcdef', audiences } };
    return (await http.call('POST', '/apis/authentication.k8s.io/v1/tokenreviews', { body })).body.status;
  };
  const api = 'https://kubernetes.default.svc.cluster.local';
  expect(await reviewFor('vault', api)).toMatchObject({ authenticated: true, audiences: [api] });
  expect(await reviewFor('vault')).toMatchObject({ error: expect.stringContaining('valid only for the API server') });
  expect((await whoAmI('aaaaaa.0123456789abcdeX')).used.status).toBe(401);
  expect((await whoAmI('bbbbbb.0123456789abcdef')).used.status).toBe(401);
});

test('impersonation supports UIDs, extra fields and service accounts', async () => {
  const review = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  const as = async (headers: Record<string, string>) =>
    (await http.call('POST', review, { headers, body: {} })).body.status?.userInfo;
  expect(
    await as({ 'impersonate-user': 'ann', 'impersonate-uid': '7', 'impersonate-extra-acme.com%2fteam': 'a' }),
  ).toMatchObject({ username: 'ann', uid: '7', extra: { 'acme.com/team': ['a'] } });
  // Each header holds one group, encoded in UTF-8 as Go clients send it.
  const group = 'CN=Bücher,OU=Groups,DC=example';
  const sent = { 'impersonate-user': 'müller', 'impersonate-group': group };
  const inBytes = (text: string) => Buffer.from(text).toString('latin1');
  expect(
    await as({ 'impersonate-user': inBytes(sent['impersonate-user']), 'impersonate-group': inBytes(group) }),
  ).toMatchObject({
    username: 'müller',
    groups: [group, 'system:authenticated'],
  });
  const robot = await as({ 'impersonate-user': 'system:serviceaccount:default:robot' });
  expect(robot.groups).toContain('system:serviceaccounts:default');
});

test('a legacy token is valid only while its Secret holds it', async () => {
  const account = await http.call('GET', `${accounts}/robot`);
  const token = await http.api.authenticator.tokens!.issueForSecret({
    namespace: 'default',
    secret: 's',
    account: { name: 'robot', uid: account.body.metadata.uid },
  });
  expect((await whoAmI(token)).used.status).toBe(401);
  const annotations = { 'kubernetes.io/service-account.name': 'robot' };
  const type = 'kubernetes.io/service-account-token';
  const body = { metadata: { name: 's', annotations }, type, data: { token: Buffer.from(token).toString('base64') } };
  await http.call('POST', '/api/v1/namespaces/default/secrets', { body });
  const { review, used } = await whoAmI(token);
  expect(review.user).toMatchObject({
    username: 'system:serviceaccount:default:robot',
    uid: account.body.metadata.uid,
  });
  expect(used.status).toBe(403);
  await http.call('DELETE', '/api/v1/namespaces/default/secrets/s');
  expect((await whoAmI(token)).used.status).toBe(401);
});
