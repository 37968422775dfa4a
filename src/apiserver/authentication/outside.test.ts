/**
 * Tests OIDC, and the authentication and authorization webhooks, against an in-process HTTPS server that acts as the
 * provider and the webhooks.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualClock, systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { unionAuthorizer } from '../authorization/index.ts';
import { webhookAuthorizer } from '../authorization/webhook.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { type OidcConfig, oidcTokens, oidcUser } from './oidc.ts';
import { webhookTokens } from './webhook.ts';

let h: HttpHarness;
let server: Server;
let url: string;
let caFile: string;
// biome-ignore lint/suspicious/noExplicitAny: reviews of two kinds
let answer: (path: string, body: any) => object | undefined;
let asked = 0;
/** The failures to inject into the next requests. */
const troubles: (number | 'reset')[] = [];
const keys = await generateKeyPair('RS256');
let keyId = 'k1';

beforeAll(async () => {
  h = await startHttpHarness();
  const { certFile, keyFile } = h.pki.files('master');
  caFile = h.pki.files('master').caFile;
  server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, async (request, response) => {
    asked++;
    const body = request.method === 'POST' ? await json(request) : undefined;
    const said = answer(request.url ?? '', body);
    if (troubles.length > 0) {
      const trouble = troubles.shift()!;
      if (trouble === 'reset') request.socket.destroy();
      else response.writeHead(trouble).end();
    } else if (!said) response.writeHead(503).end();
    else response.end(JSON.stringify(said));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(async () => {
  server.close();
  server.closeAllConnections();
  await h.stop();
});

async function provider(path: string): Promise<void> {
  const jwk = { ...(await exportJWK(keys.publicKey)), kid: keyId, alg: 'RS256', use: 'sig' };
  answer = (asked) =>
    asked === '/jwks' ? { keys: [jwk] } : asked.startsWith(path) ? { issuer: url, jwks_uri: `${url}/jwks` } : undefined;
}

function token(claims: object, options: { issuer?: string; kid?: string | undefined; exp?: number } = {}) {
  const { issuer = url, exp = 60 } = options;
  const kid = 'kid' in options ? options.kid : keyId;
  const now = Math.floor(Date.now() / 1000);
  return new SignJWT({ ...claims, exp: now + exp })
    .setProtectedHeader({ alg: 'RS256', ...(kid && { kid }) })
    .setIssuer(issuer)
    .setSubject('1')
    .setAudience('cluster')
    .sign(keys.privateKey);
}

test('OIDC: a token yields its user and groups, and tokens of other issuers are ignored', async () => {
  await provider('/.well-known');
  const config: OidcConfig = {
    issuer: url,
    audiences: ['cluster'],
    caFile,
    groupsClaim: 'roles',
    groupsPrefix: 'oidc:',
  };
  const known = oidcTokens(config, systemClock);
  expect((await known(await token({ roles: ['dev', 'ops'] }), undefined))?.user).toEqual({
    name: `${url}#1`,
    groups: ['oidc:dev', 'oidc:ops', 'system:authenticated'],
  });
  expect(await known(await token({}, { issuer: 'https://other' }), undefined)).toBeUndefined();
  expect(await known('no.token', undefined)).toBeUndefined();
  await expect(known(await token({}, { exp: -60 }), undefined)).rejects.toThrow('OIDC: "exp" claim');
  await expect(oidcTokens({ ...config, audiences: ['x'] }, systemClock)(await token({}), undefined)).rejects.toThrow(
    'aud',
  );
});

test("OIDC: a token is valid for its own audiences and the API's, and for no other", async () => {
  await provider('/.well-known');
  const known = oidcTokens({ issuer: url, audiences: ['cluster'], caFile }, systemClock, ['api']);
  expect((await known(await token({}), ['vault', 'api', 'cluster']))?.audiences).toEqual(['api', 'cluster']);
  await expect(known(await token({}), ['vault'])).rejects.toThrow('not valid for the audiences ["vault"]');
});

test("OIDC: accepts a token with a new key once the provider's keys have been fetched again", async () => {
  await provider('/.well-known');
  const clock = new ManualClock(Date.now());
  const known = oidcTokens({ issuer: url, audiences: ['cluster'], caFile }, clock);
  expect(await known(await token({}), undefined)).toBeDefined();
  keyId = 'k2';
  await provider('/.well-known');
  await expect(known(await token({}), undefined)).rejects.toThrow('OIDC');
  clock.advance(11_000);
  expect(await known(await token({}), undefined)).toBeDefined();
});

test('OIDC: uses cached keys while the provider is down, and refreshes them when it is back', async () => {
  await provider('/.well-known');
  const clock = new ManualClock(Date.now());
  const known = oidcTokens({ issuer: url, audiences: ['cluster'], caFile }, clock);
  expect(await known(await token({}), undefined)).toBeDefined();
  answer = () => undefined;
  clock.advance(11 * 60_000);
  const later = () => token({}, { exp: 3_600 });
  expect(await known(await later(), undefined)).toBeDefined();
  keyId = 'k3';
  await provider('/.well-known');
  clock.advance(11_000);
  expect(await known(await later(), undefined)).toBeDefined();
});

test('OIDC: tolerates slight clock skew, and a token without a key ID', async () => {
  await provider('/.well-known');
  const second = { ...(await exportJWK((await generateKeyPair('RS256')).publicKey)), alg: 'RS256', use: 'sig' };
  const first = { ...(await exportJWK(keys.publicKey)), alg: 'RS256', use: 'sig' };
  answer = (path) =>
    path === '/jwks'
      ? {
          keys: [
            { ...second, kid: 'a' },
            { ...first, kid: 'b' },
          ],
        }
      : { issuer: url, jwks_uri: `${url}/jwks` };
  const known = oidcTokens({ issuer: url, audiences: ['cluster'], caFile }, systemClock);
  const now = Math.floor(Date.now() / 1000);
  expect(await known(await token({ nbf: now + 40 }, { kid: undefined }), undefined)).toBeDefined();
  await expect(known(await token({ nbf: now + 90 }, { kid: undefined }), undefined)).rejects.toThrow('nbf');
});

test('oidcUser applies the username claim, prefixes and required claims', () => {
  const config = { issuer: 'https://i', audiences: ['a'] };
  expect(oidcUser({ ...config, usernameClaim: 'email' }, { email: 'a@b' }).name).toBe('a@b');
  expect(oidcUser({ ...config, usernamePrefix: '-' }, { sub: 'x' }).name).toBe('x');
  expect(() => oidcUser({ ...config, usernameClaim: 'email' }, { email: 'a@b', email_verified: false })).toThrow(
    'not verified',
  );
  expect(() => oidcUser({ ...config, usernameClaim: 'email' }, { email: 'a@b', email_verified: 'false' })).toThrow(
    'not verified',
  );
  expect(() => oidcUser({ ...config, requiredClaims: { hd: 'x' } }, { sub: 'x' })).toThrow('required claim hd');
  expect(() => oidcUser(config, {})).toThrow('no claim sub');
});

test("caches the token webhook's response for the configured time", async () => {
  const clock = new ManualClock();
  const known = webhookTokens({ url, caFile, cacheSeconds: 60 }, ['api'], clock);
  answer = (_, { kind, spec }) =>
    kind === 'TokenReview' && spec.token === 'good'
      ? { status: { authenticated: true, user: { username: 'jane', groups: ['dev'], extra: { a: ['b'] } } } }
      : { status: { authenticated: false } };
  asked = 0;
  const expected = {
    user: { name: 'jane', uid: undefined, groups: ['dev', 'system:authenticated'], extra: { a: ['b'] } },
    audiences: ['api'],
  };
  expect(await known('good', undefined)).toEqual(expected);
  expect(await known('good', undefined)).toEqual(expected);
  expect(asked).toBe(1);
  expect(await known('bad', undefined)).toBeUndefined();
  clock.advance(61_000);
  answer = () => undefined;
  await expect(known('good', undefined)).rejects.toThrow('the call to the token webhook failed');
});

test.each([
  { returned: undefined, requested: ['vault'], valid: undefined },
  { returned: undefined, requested: ['vault', 'api'], valid: ['api'] },
  { returned: [], requested: ['vault'], valid: undefined },
  { returned: [], requested: undefined, valid: undefined },
  { returned: ['vault'], requested: ['vault', 'api'], valid: ['vault'] },
  { returned: ['vault'], requested: undefined, valid: undefined },
])(
  'if the token webhook returns the audiences $returned for $requested, the token is valid for $valid',
  async ({ returned, requested, valid }) => {
    answer = () => ({ status: { authenticated: true, user: { username: 'jane' }, audiences: returned } });
    const known = webhookTokens({ url, caFile }, ['api'], systemClock);
    expect((await known('good', requested))?.audiences).toEqual(valid);
  },
);

test('retries a webhook after a transient failure', async () => {
  answer = () => ({ status: { authenticated: true, user: { username: 'jane' } } });
  const known = webhookTokens({ url, caFile }, ['api'], systemClock);
  troubles.push('reset', 500, 429);
  expect((await known('good', undefined))?.user.name).toBe('jane');
});

test('an authorization webhook can allow, deny or have no opinion', async () => {
  const clock = new ManualClock();
  const attributes = {
    user: { name: 'jane', groups: ['dev'] },
    verb: 'get',
    resource: { group: 'apps', version: 'v1', resource: 'deployments' },
    namespace: 'a',
    name: 'd',
    path: '',
  };
  let spec: object | undefined;
  const always = { authorize: () => ({ allowed: true }) as const };
  const ask = (config: object) =>
    unionAuthorizer([webhookAuthorizer({ url, caFile, ...config }, clock, silentLogger), always]).authorize(attributes);
  answer = (_, review) => {
    spec = review.spec;
    return { status: { allowed: false, denied: true, reason: 'not on Sundays' } };
  };
  expect(await ask({})).toEqual({ allowed: false, reason: 'not on Sundays' });
  expect(spec).toEqual({
    user: 'jane',
    groups: ['dev'],
    resourceAttributes: {
      verb: 'get',
      group: 'apps',
      version: 'v1',
      resource: 'deployments',
      namespace: 'a',
      name: 'd',
    },
  });
  answer = () => ({ status: { allowed: false } });
  expect(await ask({})).toEqual({ allowed: true });
  answer = () => undefined;
  expect(await ask({})).toEqual({ allowed: true });
  expect(await ask({ failurePolicy: 'Deny' })).toEqual({ allowed: false, reason: '' });
});

test('rejects a webhook URL that is not https', () => {
  expect(() => webhookTokens({ url: 'http://x' }, [], systemClock)).toThrow('"http://x" is not an https URL');
});
