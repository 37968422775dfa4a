import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { silentLogger as logger } from '../../lib/logger.ts';
import { masterCertificate } from '../../pki/identities.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { LoopClients } from './loop-clients.ts';

const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'default' } };
let folder: string;
let server: Server;
let ca: string;
/**
 * The requests that the server received. `codes`, below, holds the status codes of its next responses; after those it
 * responds 201 with a token.
 */
let asked: string[];
let programs: Set<string | undefined>;
let codes: number[];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-loops-'));
  const pki = new PkiDirectory(folder);
  await pki.init('test');
  await pki.ensure('m', masterCertificate({ name: 'm', addresses: ['127.0.0.1'], clusterDomain: 'cluster.local' }));
  const files = pki.files('m');
  ca = readFileSync(files.caFile, 'utf8');
  const tls = { cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) };
  server = createServer(tls, ({ method, url, headers }, response) => {
    programs.add(headers['user-agent']?.split('/')[0]);
    asked.push(`${headers.authorization ?? 'certificate'} ${method} ${url}`);
    response.writeHead(codes.shift() ?? 201).end(JSON.stringify({ ...object, status: { token: 'secret' } }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
beforeEach(() => {
  asked = [];
  programs = new Set();
  codes = [];
});
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

const open = (mayWrite: () => boolean) => {
  const access = { server: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, ca, namespace: 'default' };
  return new LoopClients({ access, program: 'kube-scheduler', mayWrite, ownAccounts: true, logger });
};

test('a process that has lost leadership cannot write, but can read', async () => {
  let leads = true;
  const clients = open(() => leads);
  await clients.client.create(resources.configMaps, object);
  leads = false;
  await expect(clients.client.create(resources.configMaps, object)).rejects.toMatchObject({ reason: 'Conflict' });
  await clients.client.get(resources.configMaps, object.metadata);
  expect(asked.map((line) => line.split(' ')[1])).toEqual(['POST', 'GET']);
  await clients.close();
});

test('retries a request that gets 429', async () => {
  const clients = open(() => true);
  codes = [429, 429];
  await clients.client.create(resources.configMaps, object);
  expect(asked).toHaveLength(3);
  await clients.close();
});

test("a controller's client writes with its ServiceAccount's token, which is requested once", async () => {
  const clients = open(() => true);
  const client = clients.clientOf('job-controller');
  await Promise.all([1, 2, 3].map(() => client.create(resources.configMaps, object)));
  expect(asked).toEqual([
    'certificate POST /api/v1/namespaces/kube-system/serviceaccounts/job-controller/token',
    ...Array.from({ length: 3 }, () => 'Bearer secret POST /api/v1/namespaces/default/configmaps'),
  ]);
  await clients.close();
  await expect(client.create(resources.configMaps, object)).rejects.toMatchObject({ reason: 'Conflict' });
});

test('writes use the name of the replaced Kubernetes component as the field manager', async () => {
  const clients = open(() => true);
  for (const client of [clients.client, clients.clientOf('job-controller')])
    await client.create(resources.configMaps, object);
  expect([...programs]).toEqual(['kube-scheduler']);
  await clients.close();
});
