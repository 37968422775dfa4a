/** Tests the transfer of image blobs between nodes, over the agent's server with node certificates. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { agentCertificate, userCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { PeerClient } from '../../registry/sharing/peer-client.ts';
import { type StreamingServer, startStreamingServer } from './server.ts';

const folder = mkdtempSync(join(tmpdir(), 'tt-content-'));
const pki = new PkiDirectory(folder);
const layer = randomBytes(2_000_000);
const digest = `sha256:${createHash('sha256').update(layer).digest('hex')}`;
const clients: PeerClient[] = [];
let server: StreamingServer;
let closed = 0;

beforeAll(async () => {
  await pki.init('test');
  for (const name of ['one', 'two']) await pki.ensure(name, agentCertificate(name, ['127.0.0.1']));
  await pki.ensure('ann', userCertificate('ann', ['developers']));
  const blob = {
    sizeBytes: layer.length,
    async *read(start: number, end: number) {
      yield layer.subarray(start, end);
    },
    close: () => closed++,
  };
  server = await startStreamingServer({
    address: '127.0.0.1',
    port: 0,
    certificates: new ReloadingCertificates(pki.files('one')),
    pods: { hollow: false, findPod: () => undefined, findContainer: () => undefined, subscribe: () => () => undefined },
    content: async (wanted) => (wanted === digest ? blob : undefined),
    containerd: undefined,
    logger: silentLogger,
  });
});
afterAll(async () => {
  for (const client of clients) client.close();
  await server.close();
  rmSync(folder, { recursive: true, force: true });
});

async function ask(who: string, wanted: string, offset = 0) {
  const client = new PeerClient(new ReloadingCertificates(pki.files(who)));
  clients.push(client);
  const source = { node: 'one', host: '127.0.0.1', port: server.port };
  const { sizeBytes, body } = await client.fetch(source, wanted, offset, new AbortController().signal);
  return { sizeBytes, got: await buffer(body) };
}

test('a node can fetch a blob whole or from an offset, and an ordinary user cannot', async () => {
  expect((await ask('two', digest)).got.equals(layer)).toBe(true);
  const rest = await ask('two', digest, 1_999_990);
  expect(rest).toEqual({ sizeBytes: layer.length, got: layer.subarray(-10) });
  await expect(ask('two', `sha256:${'0'.repeat(64)}`)).rejects.toThrow('404');
  await expect(ask('ann', digest)).rejects.toThrow('403');
  expect(closed).toBe(2);
});
