/**
 * An OpenID Connect provider on 127.0.0.1 for tests, with real HTTPS and signatures. Its user approves every request.
 */
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';

export interface MockIssuerOptions {
  readonly certFile: string;
  readonly keyFile: string;
  readonly clientId: string;
  readonly clientSecret?: string;
  /** The lifetime of an ID token. Default 3600. */
  readonly lifeSeconds?: number;
}

export async function startMockIssuer(options: MockIssuerOptions) {
  const { certFile, keyFile, clientId, clientSecret, lifeSeconds = 3_600 } = options;
  const keys = await generateKeyPair('RS256');
  const jwk = { ...(await exportJWK(keys.publicKey)), kid: 'k1', alg: 'RS256', use: 'sig' };
  const codes = new Map<string, URLSearchParams>();
  const refreshTokens = new Set<string>();
  /** Additional claims for the next ID tokens. */
  const claims: Record<string, unknown> = { email: 'ann@example.com', groups: ['dev'] };

  const idToken = (more: object) =>
    new SignJWT({ ...claims, ...more })
      .setProtectedHeader({ alg: 'RS256', kid: 'k1' })
      .setIssuer(url)
      .setSubject(String(claims.sub ?? '1'))
      .setAudience(clientId)
      .setIssuedAt()
      .setExpirationTime(`${lifeSeconds}s`)
      .sign(keys.privateKey);

  /** Refresh tokens rotate, so each is valid once. */
  const tokens = async (more: object) => {
    const refreshToken = randomUUID();
    refreshTokens.add(refreshToken);
    return {
      id_token: await idToken(more),
      refresh_token: refreshToken,
      access_token: randomUUID(),
      token_type: 'Bearer',
    };
  };

  const refusal = (error: string) => ({ error, error_description: `wrong: ${error}` });

  const changeGrant = async (form: URLSearchParams, authorization: string | undefined) => {
    const wanted = `Basic ${Buffer.from(`${clientId}:${clientSecret}`).toString('base64')}`;
    const isClient = clientSecret ? authorization === wanted : form.get('client_id') === clientId;
    if (!isClient) return refusal('invalid_client');
    if (form.get('grant_type') === 'refresh_token')
      return refreshTokens.delete(form.get('refresh_token') ?? '') ? tokens({}) : refusal('invalid_grant');
    const asked = codes.get(form.get('code') ?? '');
    codes.delete(form.get('code') ?? '');
    const challenge = createHash('sha256')
      .update(form.get('code_verifier') ?? '')
      .digest('base64url');
    const fits = asked?.get('code_challenge') === challenge && asked.get('redirect_uri') === form.get('redirect_uri');
    return fits ? tokens({ nonce: asked.get('nonce') }) : refusal('invalid_grant');
  };

  const server = createServer(
    { cert: readFileSync(certFile), key: readFileSync(keyFile) },
    async (request, response) => {
      const { pathname, searchParams } = new URL(request.url ?? '', url);
      const form = new URLSearchParams(request.method === 'POST' ? await text(request) : '');
      if (pathname === '/authorize') {
        response.writeHead(302, { location: agree(searchParams) }).end();
        return;
      }
      const answers: Record<string, () => object | Promise<object>> = {
        '/.well-known/openid-configuration': () => description,
        '/jwks': () => ({ keys: [jwk] }),
        '/token': () => changeGrant(form, request.headers.authorization),
        '/revoke': () => {
          refreshTokens.delete(form.get('token') ?? '');
          return {};
        },
      };
      const answer = (await answers[pathname]?.()) ?? refusal('not_found');
      response.writeHead('error' in answer ? 400 : 200, { 'content-type': 'application/json' });
      response.end(JSON.stringify(answer));
    },
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const description = {
    issuer: url,
    authorization_endpoint: `${url}/authorize`,
    token_endpoint: `${url}/token`,
    revocation_endpoint: `${url}/revoke`,
    jwks_uri: `${url}/jwks`,
    scopes_supported: ['openid', 'email', 'offline_access'],
  };

  /** Returns the redirect URL for a user who approves the request. */
  function agree(asked: URLSearchParams): string {
    const code = randomUUID();
    codes.set(code, asked);
    const back = new URL(asked.get('redirect_uri')!);
    back.search = String(new URLSearchParams({ code, state: asked.get('state') ?? '' }));
    return back.href;
  }

  const stop = () => {
    server.close();
    server.closeAllConnections();
  };
  return { url, agree, claims, refreshTokens, stop };
}

export type MockIssuer = Awaited<ReturnType<typeof startMockIssuer>>;
