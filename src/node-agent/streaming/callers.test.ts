/** Tests certificate revocation and stream limits on the agent's HTTPS server. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger as logger } from '../../lib/logger.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { agentCertificate, userCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { RevocationList } from '../session/revocation-list.ts';
import { startStreamingServer } from './server.ts';
import { TokenCallers } from './token-callers.ts';

const folder = mkdtempSync(join(tmpdir(), 'tt-callers-'));
const pki = new PkiDirectory(folder);
const digest = `sha256:${'0'.repeat(64)}`;
const blob = `/content/${digest}`;

beforeAll(async () => {
  await pki.init('test');
  for (const name of ['one', 'two', 'three']) await pki.ensure(name, agentCertificate(name, ['127.0.0.1']));
  await pki.ensure('master', userCertificate('trimast:master:m1', ['trimast:masters']));
});
afterAll(() => rmSync(folder, { recursive: true }));

/** Starts an agent server whose blob and `/doctor` responses never end. */
async function start(file: string) {
  const revocations = new RevocationList(join(folder, file), logger);
  const ending = Promise.withResolvers<object>();
  const state = { isTokenValid: true, pages: 0 };
  const status = () => ({ authenticated: state.isTokenValid, user: { username: 'pod' }, allowed: true });
  const page = () => {
    state.pages++;
    return ending.promise;
  };
  const server = await startStreamingServer({
    ...{ address: '127.0.0.1', port: 0, containerd: undefined, revocations, logger },
    certificates: new ReloadingCertificates(pki.files('one')),
    pods: { hollow: false, findPod: () => undefined, findContainer: () => undefined, subscribe: () => () => undefined },
    content: async () => ({
      sizeBytes: 2,
      async *read() {
        yield Buffer.alloc(1);
        await ending.promise;
      },
      close: () => undefined,
    }),
    hostPages: { doctor: page, firewall: page },
    tokens: new TokenCallers('one', async (_, review) => ({ ...review, status: status() }), systemClock),
    streamLimits: { total: 100, perCaller: 2 },
  });
  onTestFinished(() => {
    ending.resolve({});
    return server.close();
  });
  async function ask(as: string, path = blob, headers = {}) {
    const { caFile, certFile, keyFile } = pki.files(as);
    const own = as === 'none' ? {} : { cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const target = { host: '127.0.0.1', port: server.port, path, headers, agent: false, ca: readFileSync(caFile) };
    const [response] = (await once(get({ ...target, ...own }), 'response')) as [IncomingMessage];
    return response.on('error', () => undefined);
  }
  return { revocations, state, ask };
}

test("a revoked node's stream is closed and its requests are refused, also after a restart, until it has a new certificate", async () => {
  const { revocations, ask } = await start('nodes.json');
  const [stream, bystander] = [await ask('two'), await ask('three')];
  const ended = new Promise((resolve) => stream.resume().once('close', resolve));
  revocations.learn([{ name: 'system:node:two', cutoffMs: Date.now() }]);
  await ended;
  expect(bystander.destroyed).toBe(false);
  expect(await text(await ask('two'))).toContain('were revoked');
  expect((await ask('two', `/registry/blobs/${digest}`)).statusCode).toBe(401);
  expect((await ask('two', '/exec/a/b/c', { connection: 'Upgrade', upgrade: 'SPDY/3.1' })).statusCode).toBe(401);

  const restarted = await start('nodes.json');
  expect((await restarted.ask('two')).statusCode).toBe(401);
  await pki.ensure('two', agentCertificate('two', ['127.0.0.1']), { force: true });
  expect((await restarted.ask('two')).statusCode).toBe(200);
});

test('a removed master is refused until a revocation list without it arrives', async () => {
  const { revocations, ask } = await start('masters.json');
  revocations.learn([{ name: 'trimast:master:m1', cutoffMs: Number.MAX_SAFE_INTEGER }]);
  expect((await ask('master')).statusCode).toBe(401);
  revocations.learn([]);
  expect((await ask('master')).statusCode).toBe(200);
  expect((await (await start('masters.json')).ask('master')).statusCode).toBe(200);
});

test('after a revocation, bearer tokens are reviewed again, including those of running requests', async () => {
  const { revocations, state, ask } = await start('tokens.json');
  const asPod = (path: string) => ask('none', path, { authorization: 'Bearer token' });
  const running = asPod('/doctor').catch(({ code }) => code);
  await expect.poll(() => state.pages).toBe(1);
  state.isTokenValid = false;
  expect((await asPod('/healthz')).statusCode).toBe(200);
  revocations.learn([{ name: 'system:node:gone', cutoffMs: 1 }]);
  expect([await running, (await asPod('/healthz')).statusCode]).toEqual(['ECONNRESET', 401]);
});

test('refuses a caller at its stream limit, serves others, and has no per-caller limit for masters', async () => {
  const { ask } = await start('limits.json');
  const codes: unknown[] = [];
  for (const as of ['two', 'two', 'three', 'master', 'master', 'master']) codes.push((await ask(as)).statusCode);
  expect(codes).toEqual(Array(6).fill(200));
  const refused = await ask('two');
  expect([refused.statusCode, await text(refused)]).toEqual([429, expect.stringContaining('has 2 streams')]);
});
