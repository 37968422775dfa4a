/** Tests the outgoing client against services and a proxy started in this process. */
import 'reflect-metadata';
import { webcrypto } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, createServer as createPlainServer, type RequestListener, type Server } from 'node:http';
import { createServer } from 'node:https';
import { type AddressInfo, BlockList, connect, type LookupFunction } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type CertificateAuthority, createCa, issueCertificate } from '../../pki/certificate-authority.ts';
import { readHeaderText, writeHeaderText } from '../http/header-text.ts';
import { cleanPath } from './clean-path.ts';
import { machineRoots } from './machine-roots.ts';
import { bodyOf, OutgoingClient, type OutgoingOptions } from './outgoing-client.ts';
import { proxyOf } from './proxy-of.ts';

const servers: Server[] = [];
const clients: OutgoingClient[] = [];
let intermediate: CertificateAuthority;
let served: { certificatePem: string; keyPem: string };
let url: URL;
/** The host name and `x-user` header of each request. */
const seen: string[] = [];

async function serve(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

beforeAll(async () => {
  const root = await createCa('company');
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const certificate = await x509.X509CertificateGenerator.create({
    subject: 'CN=department',
    issuer: root.certificate.subjectName,
    signingAlgorithm: algorithm,
    publicKey: keys.publicKey,
    signingKey: root.signingKey,
    extensions: [new x509.BasicConstraintsExtension(true, undefined, true)],
  });
  intermediate = { ...root, certificate, signingKey: keys.privateKey, certificatePem: certificate.toString('pem') };
  served = await issueCertificate(intermediate, {
    commonName: 'service',
    organizations: [],
    usages: ['server'],
    dnsNames: ['service.example'],
    ips: ['127.0.0.1'],
  });
  const answer: RequestListener = (request, response) => {
    seen.push(`${request.headers.host?.split(':')[0]} ${readHeaderText(String(request.headers['x-user']))}`);
    response.end('hello');
  };
  const port = await serve(createServer({ cert: served.certificatePem, key: served.keyPem }, answer));
  url = new URL(`https://127.0.0.1:${port}/`);
});

afterAll(() => {
  for (const client of clients) client.close();
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
});

async function ask(options: OutgoingOptions, at = url, more: { silenceMs?: number } = {}): Promise<string> {
  const client = new OutgoingClient(options);
  clients.push(client);
  const answer = await client.send({ method: 'GET', url: at, headers: { 'x-user': 'josé 张三' }, ...more });
  return String(await bodyOf(answer, 100));
}

describe('server trust', () => {
  test('accepts a bundle with only an intermediate certificate, or only the server’s certificate', async () => {
    expect(await ask({ ca: intermediate.certificatePem })).toBe('hello');
    expect(await ask({ ca: served.certificatePem })).toBe('hello');
    expect(seen).toEqual(['127.0.0.1 josé 张三', '127.0.0.1 josé 张三']);
  });

  test('rejects a server signed by an unknown CA, and accepts it once that CA is given as extraCa', async () => {
    await expect(ask({ ca: (await createCa('other')).certificatePem })).rejects.toThrow('certificate');
    await expect(ask({})).rejects.toThrow('certificate');
    expect(await ask({ extraCa: intermediate.certificatePem })).toBe('hello');
  });

  test('machineRoots combines the CA file, the CA directories and the CAs of Node.js', () => {
    const dir = mkdtempSync(join(tmpdir(), 'trimast-roots-'));
    try {
      writeFileSync(join(dir, 'all.crt'), `# company\n${intermediate.certificatePem}\n`);
      writeFileSync(join(dir, 'own.pem'), served.certificatePem);
      const roots = machineRoots({ SSL_CERT_FILE: join(dir, 'all.crt'), SSL_CERT_DIR: `/nothing:${dir}` });
      expect(roots.slice(-2)).toEqual([intermediate.certificatePem.trim(), served.certificatePem.trim()]);
      expect(roots.length).toBeGreaterThan(100);
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});

describe('proxies', () => {
  test.each([
    ['https://a.example', 'http://p:1'],
    ['http://a.example', undefined],
    ['https://localhost', undefined],
    ['https://127.0.0.9', undefined],
    ['https://[::1]:8443', undefined],
    ['https://internal.example', undefined],
    ['https://x.internal.example', undefined],
    ['https://notinternal.example', 'http://p:1'],
    ['https://below.example', 'http://p:1'],
    ['https://x.below.example', undefined],
    ['https://10.1.2.3', undefined],
    ['https://10.2.0.1', 'http://p:1'],
    ['https://192.0.2.1', undefined],
    ['https://port.example', 'http://p:1'],
    ['https://port.example:8443', undefined],
    ['https://[2001:db8::5]', undefined],
  ])('the proxy for %s is %s', (target, expected) => {
    const exceptions = 'internal.example, .below.example,10.1.0.0/16,192.0.2.1,port.example:8443,2001:db8::/32';
    const env = { HTTPS_PROXY: 'p:1', NO_PROXY: exceptions };
    expect(proxyOf(new URL(target), env)?.origin).toBe(expected);
  });

  test('accepts lower-case variables and NO_PROXY=*, and rejects unsupported proxy schemes', () => {
    const target = new URL('https://a.example');
    expect(proxyOf(target, { https_proxy: 'http://u:p@q:2' })?.host).toBe('q:2');
    expect(proxyOf(target, { HTTPS_PROXY: 'p:1', no_proxy: '*' })).toBeUndefined();
    expect(() => proxyOf(target, { HTTPS_PROXY: 'socks5://p:1' })).toThrow('socks5');
  });

  test('tunnels HTTPS through the proxy, and sends plain HTTP with an absolute URL', async () => {
    const asked: string[] = [];
    const proxy = createPlainServer((request, response) => {
      asked.push(`${request.method} ${request.url}`);
      response.end('plain');
    });
    proxy.on('connect', (request, socket) => {
      asked.push(`${request.method} ${request.url} ${request.headers['proxy-authorization']}`);
      const through = connect(Number(url.port), '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      socket.pipe(through).pipe(socket);
    });
    const port = await serve(proxy);
    const env = { HTTPS_PROXY: `http://me:se%20cret@127.0.0.1:${port}`, HTTP_PROXY: `127.0.0.1:${port}` };
    const target = new URL('https://service.example/x');
    expect(await ask({ ca: intermediate.certificatePem, env }, target)).toBe('hello');
    expect(await ask({ env }, new URL('http://storage.example/y?z'))).toBe('plain');
    const credentials = Buffer.from('me:se cret').toString('base64');
    expect(asked).toEqual([`CONNECT service.example:443 Basic ${credentials}`, 'GET http://storage.example/y?z']);
  });

  test('checks the certificate of an https proxy that is given by IP address', async () => {
    // The machine's CAs do not include the test CA, so a handshake that gets as far as the certificate fails there.
    const env = { HTTPS_PROXY: url.origin };
    await expect(ask({ env }, new URL('https://service.example/'))).rejects.toThrow('certificate');
  });

  test.for([
    ['https://proxy.invalid', 443],
    ['http://proxy.invalid', 80],
  ] as const)('sends plain HTTP through %s to port %i', async ([proxy, port], { onTestFinished }) => {
    // Stop the request before it opens a connection.
    const pool = Agent.prototype as unknown as { addRequest(request: unknown, options: { port: number }): void };
    const spy = vi.spyOn(pool, 'addRequest').mockImplementation((_, options) => {
      throw Object.assign(new Error('stopped'), { port: options.port });
    });
    onTestFinished(() => spy.mockRestore());
    await expect(ask({ env: { HTTP_PROXY: proxy } }, new URL('http://storage.invalid/'))).rejects.toMatchObject({
      port,
    });
  });
});

describe('limits', () => {
  test('waits for a slow service, but times out on a silent one', async () => {
    const port = await serve(
      createPlainServer(async (request, response) => {
        for (let piece = 0; piece < 8; piece++) {
          response.write('.');
          await new Promise((resolve) => setTimeout(resolve, 100));
        }
        if (request.url === '/slow') response.end();
      }),
    );
    const at = (path: string) => new URL(path, `http://127.0.0.1:${port}`);
    expect(await ask({}, at('/slow'), { silenceMs: 500 })).toBe('........');
    await expect(ask({}, at('/silent'), { silenceMs: 500 })).rejects.toThrow('no data was received for 0.5 s');
  });

  test('times out on an unreachable service', async () => {
    const never = () => new Promise<never>(() => undefined);
    await expect(ask({ connect: never, connectTimeoutMs: 20 })).rejects.toMatchObject({ code: 'ETIMEDOUT' });
  });
});

test('uses a custom lookup, and refuses a forbidden address whether it is given by name or directly', async () => {
  const asked: string[] = [];
  const lookup: LookupFunction = (name, { all }, callback) => {
    asked.push(name);
    if (all) callback(null, [{ address: '127.0.0.1', family: 4 }]);
    else callback(null, '127.0.0.1', 4);
  };
  const target = new URL(`https://service.example:${url.port}/`);
  const options = { ca: intermediate.certificatePem, lookup, env: {} };
  expect(await ask(options, target)).toBe('hello');
  const forbidden = new BlockList();
  forbidden.addSubnet('127.0.0.0', 8);
  const before = seen.length;
  await expect(ask({ ...options, forbidden }, target)).rejects.toMatchObject({ code: 'ERR_IP_BLOCKED' });
  await expect(ask({ ...options, forbidden }, url)).rejects.toMatchObject({ code: 'ERR_IP_BLOCKED' });
  expect([asked, seen.length]).toEqual([['service.example', 'service.example'], before]);
});

test('paths are cleaned as Go cleans them', () => {
  const paths = ['', '/', '//x/../y/', '/a/./b//c', '/../a'];
  expect(paths.map(cleanPath)).toEqual(['/', '/', '/y', '/a/b/c', '/a']);
});

test('header text round-trips as UTF-8, and invalid bytes become U+FFFD', () => {
  expect(readHeaderText(writeHeaderText('müller 张三'))).toBe('müller 张三');
  expect([writeHeaderText('jane'), readHeaderText('m\u00fcller')]).toEqual(['jane', 'm\ufffdller']);
});

test('bodyOf refuses a declared length above the limit without waiting for the body, except after HEAD', async () => {
  const server = createPlainServer((_, response) => response.writeHead(200, { 'content-length': 101 }).flushHeaders());
  const at = new URL(`http://127.0.0.1:${await serve(server)}/`);
  await expect(ask({ env: {} }, at, { silenceMs: 2_000 })).rejects.toThrow('larger than 100 bytes');
  const client = new OutgoingClient({ env: {} });
  clients.push(client);
  expect(await bodyOf(await client.send({ method: 'HEAD', url: at }), 100)).toHaveLength(0);
});
