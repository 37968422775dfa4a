import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import { createServer as createPlainServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../lib/testing/free-port.ts';
import { agentCertificate, masterCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { authorityHash, createJoinToken, formatJoinToken } from '../../server/join/join-token.ts';
import { contactMaster, explainConnection, parseTarget } from './contact.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-contact-'));
const [ours, theirs] = ['ours', 'theirs'].map((name) => new PkiDirectory(join(folder, name))) as [
  PkiDirectory,
  PkiDirectory,
];
const servers: Server[] = [];
/** The request bodies that the servers received after the initial, unverified GET. */
const received: string[] = [];

beforeAll(async () => {
  for (const pki of [ours, theirs]) await pki.init('test');
  await ours.ensure('m1', masterCertificate({ name: 'm1', addresses: [], clusterDomain: 'c' }));
  await ours.ensure('w1', agentCertificate('w1', ['127.0.0.1']));
});
afterAll(() => {
  for (const server of servers) server.close();
  rmSync(folder, { recursive: true, force: true });
});

/** Starts a fake master with the named certificate. */
async function serve(certificate: string, answer: (body: string) => object): Promise<number> {
  const { certFile, keyFile } = ours.files(certificate);
  const server = createServer(
    { cert: readFileSync(certFile), key: readFileSync(keyFile) },
    async (request, response) => {
      let body = '';
      for await (const chunk of request) body += chunk;
      if (body !== '') received.push(body);
      response.setHeader('content-type', 'application/json');
      response.end(JSON.stringify(answer(body)));
    },
  );
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return (server.address() as { port: number }).port;
}

const introduction = () => ({ nowMs: Date.now(), authorities: readFileSync(ours.caFile, 'utf8') });
const tokenOf = (pki: PkiDirectory) =>
  formatJoinToken(createJoinToken('worker', authorityHash(new X509Certificate(readFileSync(pki.caFile)))));

test('sends the token to a master of the right cluster, over a connection verified by its CA', async () => {
  const port = await serve('m1', (body) => (body === '' ? introduction() : { hello: JSON.parse(body).name }));
  const contact = await contactMaster({ host: '127.0.0.1', port }, ` ${tokenOf(ours)}\n`);
  expect(contact.localAddress).toBe('127.0.0.1');
  expect(await contact.ask('/trimast/join/worker', { name: 'w9' })).toEqual({ hello: 'w9' });
  expect(JSON.parse(received.pop()!)).toEqual({ name: 'w9', token: expect.stringMatching(/^worker\.\S+$/) });
});

test('sends no secret to another cluster, or to a node that poses as a master', async () => {
  received.length = 0;
  const other = await serve('m1', introduction);
  await expect(contactMaster({ host: '127.0.0.1', port: other }, tokenOf(theirs))).rejects.toThrow(
    /not belong to the cluster at 127\.0\.0\.1.*trimast token create/,
  );
  const node = await serve('w1', introduction);
  const contact = await contactMaster({ host: '127.0.0.1', port: node }, tokenOf(ours));
  await expect(contact.ask('/trimast/join/worker', {})).rejects.toThrow('not a master certificate');
  expect(received).toEqual([]);
});

test('shows both times when the clocks differ', async () => {
  const port = await serve('m1', introduction);
  const wrongMs = Date.parse('2020-01-01T00:00:00Z');
  await expect(contactMaster({ host: '127.0.0.1', port }, tokenOf(ours), wrongMs)).rejects.toThrow(
    /2020-01-01T00:00:00Z here and 2\d{3}-.*set the clock/,
  );
});

test('reports a peer that is not a master, a closed port and an incomplete token', async () => {
  const silent = createPlainServer((socket) => socket.resume().end('hello\n'));
  const port = await freePort('127.0.0.1');
  await new Promise<void>((resolve) => silent.listen(port, '127.0.0.1', resolve));
  await expect(contactMaster({ host: '127.0.0.1', port }, tokenOf(ours))).rejects.toThrow(/TLS handshake|127\.0\.0\.1/);
  await new Promise((resolve) => silent.close(resolve));
  await expect(contactMaster({ host: '127.0.0.1', port }, tokenOf(ours))).rejects.toThrow(
    /nothing is listening on port \d+/,
  );
  const web = await serve('m1', () => ({ hello: 'world' }));
  await expect(contactMaster({ host: '127.0.0.1', port: web }, tokenOf(ours))).rejects.toThrow(
    'not a master that accepts joins',
  );
  await expect(contactMaster({ host: '127.0.0.1', port }, 'abcdef.0123456789abcdef')).rejects.toThrow(
    'the token is incomplete',
  );
});

test.each([
  ['10.0.0.11', { host: '10.0.0.11', port: 6443 }],
  ['https://master-1.example:7443/', { host: 'master-1.example', port: 7443 }],
  ['fd00::1', { host: 'fd00::1', port: 6443 }],
  ['[fd00::1]:7443', { host: 'fd00::1', port: 7443 }],
])('parses the master address %s', (text, target) => expect(parseTarget(text)).toEqual(target));

test('rejects invalid addresses', () => {
  for (const text of ['', 'a b', '10.0.0.11:99999', 'http://x/y'])
    expect(() => parseTarget(text)).toThrow('not a master address');
});

test.each([
  ['ENOTFOUND', /name m1 cannot be resolved.*IP address/],
  ['EAI_AGAIN', /DNS lookup of m1 failed/],
  ['ETIMEDOUT', /port 6443 of m1 did not respond.*firewall/],
  ['EHOSTUNREACH', /is unreachable/],
  ['ENETUNREACH', /no route/],
])('explains the connection error %s', (code, expected) => {
  const cause = Object.assign(new Error(code), { code });
  expect(explainConnection({ host: 'm1', port: 6443 }, cause).message).toMatch(expected);
});
