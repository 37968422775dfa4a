/** A real HTTPS server on 127.0.0.1 with real certificates over the test API, and a small client for it. */
import { createPrivateKey } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { adminCertificate, agentCertificate, masterCertificate, userCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import type { OidcConfig } from '../authentication/oidc.ts';
import { Dashboard, type DashboardOptions } from '../dashboard/index.ts';
import { OidcSignIn } from '../dashboard/oidc/sign-in.ts';
import type { BuiltPages } from '../dashboard/pages.ts';
import { Seal } from '../dashboard/seal.ts';
import { Sessions } from '../dashboard/sessions.ts';
import { type ApiServerOptions, createApiServer } from '../http/server.ts';
import type { ResourceApiOptions } from '../resource-api.ts';
import { createTestApi } from './test-api.ts';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  readonly bytes: Buffer;
  // biome-ignore lint/suspicious/noExplicitAny: tests look into answers freely
  readonly body: any;
}

export interface CallOptions {
  readonly headers?: Record<string, string>;
  readonly body?: unknown;
  /** Name of the client certificate; `none` for no certificate. Default `admin`. */
  readonly as?: string;
}

const file = (type: string, text: string) => ({ type, brotli: '', gzip: gzipSync(text).toString('base64') });
const pages: BuiltPages = {
  files: { 'index.html': file('text/html', '<p>hello'), 'assets/a-1.js': file('text/javascript', 'run()') },
  head: '<body>',
  tail: '</body>',
  hashes: { style: "'sha256-style'", script: "'sha256-script'" },
  // A minimal server-rendered dashboard page that shows the signed-in user.
  firstView: `const key = '/ui/session';
    const firstView = {
      nextQuestions: (address, answers) => (key in answers ? [] : [{ key, path: key }]),
      draw: (address, answers) => ({ markup: '<h1>' + answers[key].user, answers }),
    }`,
};

export async function startHttpHarness(
  options: Partial<ApiServerOptions> = {},
  apiOptions: Partial<ResourceApiOptions> = {},
  issuers: readonly OidcConfig[] = [],
  dashboard: Partial<DashboardOptions> = {},
) {
  const folder = mkdtempSync(join(tmpdir(), 'trimast-api-'));
  const pki = new PkiDirectory(folder);
  await pki.init('test');
  await pki.ensure('master', masterCertificate({ name: 'm1', addresses: [], clusterDomain: 'cluster.local' }));
  await pki.ensure('admin', adminCertificate);
  await pki.ensure('eve', userCertificate('eve', []));
  await pki.ensure('node1', agentCertificate('n1', ['127.0.0.1']));
  const testApi = await createTestApi({ policy: true, ...apiOptions });
  const { api, store } = testApi;
  const sealedWith = createPrivateKey(readFileSync(pki.serviceAccountKeyFile));
  const sessions = new Sessions(new Seal(sealedWith), store, systemClock);
  const oidc = new OidcSignIn({ issuers, sessions, authenticator: api.authenticator, clock: systemClock });
  const server = createApiServer({
    api,
    dashboard: new Dashboard({ api, store, sessions, pages, oidc, ...dashboard }),
    tls: pki.files('master'),
    listen: { host: '127.0.0.1', port: 0 },
    logger: silentLogger,
    ...options,
  });
  await server.listen();

  function tlsOf(as: string): RequestOptions {
    const { caFile, certFile, keyFile } = pki.files(as);
    const ca = readFileSync(caFile);
    return as === 'none' ? { ca } : { ca, cert: readFileSync(certFile), key: readFileSync(keyFile) };
  }

  function call(method: string, path: string, { headers = {}, body, as = 'admin' }: CallOptions = {}): Promise<Answer> {
    // Sends a Buffer, because Node.js writes the headers in UTF-8 if the body is a string, and in Latin-1 otherwise.
    const bytes = body === undefined ? body : Buffer.from(typeof body === 'string' ? body : JSON.stringify(body));
    // Node.js sends the body of a DELETE correctly only if Content-Length is set.
    const length = bytes === undefined ? {} : { 'content-length': String(bytes.length) };
    const all = { ...headers, ...length };
    return new Promise((resolve, reject) => {
      const target = { host: '127.0.0.1', port: server.port, method, path, headers: all, agent: false, ...tlsOf(as) };
      const outgoing = request(target, (incoming) => {
        const chunks: Buffer[] = [];
        incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
        incoming.on('error', reject);
        incoming.on('end', () => {
          const bytes = Buffer.concat(chunks);
          const text = bytes.toString();
          const isJson = String(incoming.headers['content-type']).startsWith('application/json') && text !== '';
          resolve({
            status: incoming.statusCode ?? 0,
            headers: incoming.headers,
            text,
            bytes,
            body:
              isJson && !incoming.headers['content-encoding'] && !path.includes('watch=')
                ? JSON.parse(text)
                : undefined,
          });
        });
      });
      outgoing.on('error', reject);
      outgoing.end(bytes);
    });
  }

  /** Yields the events of a watch. The watch is closed when the caller stops iterating. */
  // biome-ignore lint/suspicious/noExplicitAny: tests look into events freely
  async function* watch(path: string, headers: Record<string, string> = {}): AsyncGenerator<any> {
    const target = { host: '127.0.0.1', port: server.port, path, headers, agent: false, ...tlsOf('admin') };
    const incoming = await new Promise<import('node:http').IncomingMessage>((resolve, reject) => {
      request(target, resolve).on('error', reject).end();
    });
    let rest = '';
    for await (const chunk of incoming) {
      rest += chunk;
      for (let at = rest.indexOf('\n'); at >= 0; at = rest.indexOf('\n')) {
        yield JSON.parse(rest.slice(0, at));
        rest = rest.slice(at + 1);
      }
    }
  }

  async function stop(): Promise<void> {
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  }

  return { ...testApi, server, sessions, pki, tlsOf, call, watch, stop };
}

export type HttpHarness = Awaited<ReturnType<typeof startHttpHarness>>;
