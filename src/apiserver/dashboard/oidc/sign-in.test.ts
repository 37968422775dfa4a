import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { systemClock } from '../../../lib/clock.ts';
import { masterCertificate } from '../../../pki/identities.ts';
import { PkiDirectory } from '../../../pki/pki-directory.ts';
import { type OidcConfig, oidcTokens } from '../../authentication/oidc.ts';
import { type HttpHarness, startHttpHarness } from '../../testing/http-harness.ts';
import { type MockIssuer, startMockIssuer } from '../../testing/mock-issuer.ts';
import type { Sessions } from '../sessions.ts';
import { OidcSignIn } from './sign-in.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-oidc-'));
const address = 'https://localhost:6443';
let issuer: MockIssuer;
let config: OidcConfig;
let http: HttpHarness;

beforeAll(async () => {
  const pki = new PkiDirectory(folder);
  await pki.init('issuer');
  await pki.ensure('issuer', masterCertificate({ name: 'id', addresses: [], clusterDomain: 'cluster.local' }));
  const { certFile, keyFile, caFile } = pki.files('issuer');
  issuer = await startMockIssuer({ certFile, keyFile, clientId: 'trimast', clientSecret: 'hush' });
  const clientSecretFile = join(folder, 'secret');
  writeFileSync(clientSecretFile, 'hush\n');
  const dashboard = { addresses: [address], clientSecretFile };
  config = { issuer: issuer.url, audiences: ['trimast'], caFile, usernameClaim: 'email', dashboard };
  http = await startHttpHarness({}, { tokenAuthenticators: [oidcTokens(config, systemClock)] }, [config]);
});
afterAll(async () => {
  issuer.stop();
  await http.stop();
  rmSync(folder, { recursive: true });
});

/** Simulates a browser that has its own cookie jar and has opened the dashboard at `host`. */
function browser(host = 'localhost:6443') {
  const jar = new Map<string, string>();
  const ask = async (method: string, path: string, body?: object) => {
    const cookie = [...jar].map(([name, value]) => `${name}=${value}`).join('; ');
    const headers = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty', host, cookie };
    const answer = await http.call(method, path, { as: 'none', headers, ...(body && { body }) });
    for (const line of answer.headers['set-cookie'] ?? []) {
      const [, name = '', value = ''] = /^([^=]+)=([^;]*)/.exec(line) ?? [];
      if (value === '') jar.delete(name);
      else jar.set(name, value);
    }
    return answer;
  };
  const begin = async () => new URL((await ask('POST', '/ui/issuers', { issuer: issuer.url })).body.location);
  const comeBack = (asked: URL) => {
    const { searchParams } = new URL(issuer.agree(asked.searchParams));
    return ask('POST', '/ui/session', Object.fromEntries(searchParams));
  };
  return { jar, ask, begin, comeBack };
}

test('a user signs in with an authorization code and PKCE, and gets the identity in the ID token', async () => {
  const { ask, begin, comeBack, jar } = browser();
  expect((await ask('GET', '/ui/issuers')).body).toEqual({ issuers: [issuer.url] });
  const asked = await begin();
  expect(Object.fromEntries(asked.searchParams)).toMatchObject({
    ...{ response_type: 'code', client_id: 'trimast', redirect_uri: `${address}/ui/signed-in` },
    ...{ code_challenge_method: 'S256', scope: 'openid email offline_access' },
  });
  expect((await comeBack(asked)).status).toBe(201);
  const session = (await ask('GET', '/ui/session')).body;
  expect(session).toMatchObject({ user: 'ann@example.com', signedIn: true });
  expect(session.renewInMs).toBeGreaterThan(0);
  expect([...jar.keys()].map((name) => name.replace(/^__Host-trimast-\w{8}/, ''))).toEqual(['', '-renewal']);
});

test('a single-use refresh token renews the session, even after the session has expired', async () => {
  const { ask, begin, comeBack, jar } = browser();
  await comeBack(await begin());
  const before = new Map(jar);
  expect((await ask('PUT', '/ui/session')).status).toBe(200);
  expect([...jar.values()]).not.toEqual([...before.values()]);
  jar.delete([...jar.keys()].find((name) => !name.endsWith('-renewal'))!);
  expect((await ask('GET', '/ui/session')).status).toBe(401);
  expect((await ask('PUT', '/ui/session')).status).toBe(200);
  expect((await ask('GET', '/ui/session')).body.user).toBe('ann@example.com');
  const stale = browser();
  for (const [name, value] of before) stale.jar.set(name, value);
  expect((await stale.ask('PUT', '/ui/session')).body).toMatchObject({
    code: 401,
    message: `${issuer.url} rejected the request: wrong: invalid_grant`,
  });
  issuer.claims.sub = 'another';
  expect((await ask('PUT', '/ui/session')).body.message).toContain('another user');
  delete issuer.claims.sub;
});

test('signing out revokes the refresh token in the cluster and at the provider, also for copied cookies', async () => {
  const { ask, begin, comeBack, jar } = browser();
  issuer.refreshTokens.clear();
  await comeBack(await begin());
  const copy = browser();
  for (const [name, value] of jar) copy.jar.set(name, value);
  await ask('DELETE', '/ui/session');
  expect([...jar.keys()]).toEqual([]);
  expect((await copy.ask('PUT', '/ui/session')).body.message).toContain('no session to renew');
  expect((await copy.ask('GET', '/ui/session')).status).toBe(401);
  await expect.poll(() => issuer.refreshTokens.size).toBe(0);
});

test('only the browser that started a sign-in can complete it, and only with the matching response', async () => {
  const ann = browser();
  const eve = browser();
  const asked = await ann.begin();
  await eve.begin();
  expect((await eve.comeBack(asked)).body.message).toContain('started in another browser');
  expect((await browser().comeBack(asked)).body.message).toContain('started in another browser');
  const forged = await ann.ask('POST', '/ui/session', { code: 'guessed', state: asked.searchParams.get('state')! });
  expect(forged.body.message).toContain('invalid_grant');
  const others = new URL(asked);
  others.searchParams.set('nonce', 'other');
  expect((await ann.comeBack(others)).body.message).toContain('another sign-in');
  const cookie = [...ann.jar].map(([name, value]) => `${name}=${value}`).join('; ');
  const fromElsewhere = { cookie, 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'empty' };
  for (const [method, path] of [
    ['POST', '/ui/issuers'],
    ['PUT', '/ui/session'],
  ] as const)
    expect((await http.call(method, path, { as: 'none', headers: fromElsewhere, body: {} })).status).toBe(403);
});

test('redirects users only to configured addresses', async () => {
  const refused = await browser('kubernetes').ask('POST', '/ui/issuers', { issuer: issuer.url });
  expect(refused.body.message).toContain(`open the dashboard at ${address}`);
  expect((await browser().ask('POST', '/ui/issuers', { issuer: 'https://evil.example' })).status).toBe(400);
});

test('rejects a dashboard clientId that is not an audience, and a redirect address that is not https', () => {
  const signIn = (dashboard: NonNullable<OidcConfig['dashboard']>) =>
    new OidcSignIn({
      issuers: [{ ...config, dashboard }],
      ...{ sessions: {} as Sessions, authenticator: http.api.authenticator, clock: systemClock },
    });
  expect(() => signIn({ addresses: [address], clientId: 'x' })).toThrow('one of the audiences');
  expect(() => signIn({ addresses: ['http://cluster.example'] })).toThrow('not an https URL');
});
