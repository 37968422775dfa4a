/** Calls the master's functions with only the options that releases faf274d and 8b724f9 had. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { resources } from '../api/types.ts';
import { HttpClient } from '../client/http-client.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { MetricsRegistry } from '../lib/metrics/registry.ts';
import { freePort } from '../lib/testing/free-port.ts';
import { ownHost } from '../lib/testing/own-host.ts';
import { agentCertificate, masterCertificate } from '../pki/identities.ts';
import { createKey, proveKey } from '../pki/new-key.ts';
import { PkiDirectory } from '../pki/pki-directory.ts';
import { certificatesPath, renewalPurpose } from '../pki/renewal/messages.ts';
import { createServiceAccountKey } from '../pki/service-account-key.ts';
import { CertificateRegistry } from '../server/certificates/certificate-registry.ts';
import { CertificateOffice } from '../server/certificates/office.ts';
import { SigningAuthority } from '../server/certificates/signing-authority.ts';
import { keepAnnouncing } from '../server/cluster/announce.ts';
import { addClusterService } from '../server/cluster/cluster-service.ts';
import { loadIdentityKey } from '../server/cluster/identity-key.ts';
import { startMaster } from '../server/master.ts';
import { addMasterMetrics } from '../server/master-metrics.ts';
import { followMembers } from '../server/parts/members.ts';
import { completeStartOptions } from '../server/released-options.ts';
import { createProgressWatch } from '../server/repair/progress-watch.ts';
import { masterStatus } from '../server/status.ts';
import { createMemoryStore } from '../store/testing/memory-proposer.ts';

vi.mock('../server/parts/members.ts', { spy: true });
vi.mock('../server/repair/progress-watch.ts', { spy: true });

const root = mkdtempSync(join(tmpdir(), 'trimast-released-'));
const pki = new PkiDirectory(join(root, 'pki'));
const callbacks = () => ({
  ...{ join: false, signal: new AbortController().signal, beforeServing: async () => {}, onRemoved: async () => {} },
  ...{ onBroken: vi.fn(), onStateLost: vi.fn() },
});

beforeAll(async () => {
  await pki.init('test');
  await pki.ensure('one', masterCertificate({ name: 'one', addresses: [ownHost], clusterDomain: 'cluster.local' }));
  await pki.ensure('worker', agentCertificate('worker', ['192.0.2.1']));
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

test('startMaster starts a master that serves writes, and followMembers falls back to onBroken', async () => {
  const address = async () => `${ownHost}:${await freePort()}`;
  const self = {
    id: 1,
    name: 'one',
    apiAddress: await address(),
    grpcAddress: await address(),
    raftAddress: await address(),
  };
  const [tls, serviceAccountKeyFile] = [pki.files('one'), join(root, 'accounts.key')];
  writeFileSync(serviceAccountKeyFile, createServiceAccountKey());
  const network = {
    podCidr: '10.244.0.0/16',
    nodeCidrMaskSize: 24,
    serviceCidr: '10.96.0.0/16',
    clusterDomain: 'cluster.local',
  };
  const config = {
    name: 'one',
    clusterId: 'test',
    memberId: 1,
    dataDir: join(root, 'data'),
    listen: ownHost,
    members: [self],
    tls,
    serviceAccountKeyFile,
    network,
  };
  const master = await startMaster(config, logger, callbacks());
  onTestFinished(() => master?.stop());
  const [ca, cert, key] = [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file, 'utf8'));
  const client = new HttpClient({ server: `https://${self.apiAddress}`, ca, cert, key, namespace: 'default' });
  onTestFinished(() => client.close());
  const write = () => client.create(resources.namespaces, { metadata: { generateName: 'made-' } });
  await vi.waitFor(write, { timeout: 50_000, interval: 100 });

  const [context, consensus, certificates, { onStateLost: _, ...released }] = vi.mocked(followMembers).mock.calls[0]!;
  const members = followMembers(context, consensus, certificates, released);
  onTestFinished(() => members.stop?.());
  expect(vi.mocked(createProgressWatch).mock.lastCall![0].onStuck).toBe(released.onBroken);
}, 60_000);

test('a master that must not continue stops without discarding its data', () => {
  const given = callbacks();
  const options = completeStartOptions(given);
  options.onCopy('copy');
  options.onReplaced('replaced');
  options.onEpochBegun(2, 'epoch');
  expect([given.onStateLost.mock.calls.flat(), given.onBroken.mock.calls]).toEqual([['copy', 'replaced', 'epoch'], []]);
});

test('CertificateOffice renews only the certificates of expected members', async () => {
  let expected = ['system:node:worker'];
  const signing = new SigningAuthority({ certFile: pki.caFile, keyFile: join(pki.path, 'ca.key') });
  const registry = new CertificateRegistry(createMemoryStore().store);
  const office = new CertificateOffice({
    clusterId: 'test',
    caFile: pki.caFile,
    signing,
    registry,
    days: 30,
    logger,
    expected: async () => expected,
  });
  const key = createKey();
  const proof = Buffer.from(proveKey(key, renewalPurpose('system:node:worker'))).toString('base64');
  const certificate = new X509Certificate(readFileSync(pki.files('worker').certFile));
  const body = { publicKey: key.publicKeyPem, proof };
  const renew = () =>
    office.answer({ method: 'POST', path: `${certificatesPath}/renew`, body, certificate, groups: [] });
  expect(await renew()).toHaveProperty('certificate');
  expected = [];
  await expect(renew()).rejects.toThrow('there is no Node "worker"');
});

test('keepAnnouncing rejects if the log is outdated', async () => {
  const self = { id: 1, name: 'one', apiAddress: 'a:1', grpcAddress: 'a:2', raftAddress: 'a:3' };
  const unary = () => Promise.reject({ code: grpc.status.DATA_LOSS, details: 'entries are missing' });
  const announcing = keepAnnouncing({
    config: { memberId: 1, members: [self], dataDir: root, identityKeyFile: join(root, 'key') } as never,
    raft: { members: () => [{ id: 1 }], leadership: () => ({}) } as never,
    registry: { get: () => undefined } as never,
    directory: { others: () => [{ grpcAddress: 'b:2' }] } as never,
    clients: { at: () => ({ unary }) } as never,
    ...{
      membership: {} as never,
      key: loadIdentityKey(join(root, 'key')),
      logger,
      signal: AbortSignal.timeout(20_000),
    },
  });
  await expect(announcing).rejects.toThrow('must stop: entries are missing');
});

test('addClusterService describes the cluster, and refuses a restart', async () => {
  const addService = vi.fn();
  const raft = { status: async () => ({ term: 3, lastIndex: 5, peers: [] }) };
  const snapshotSource = { identity: { clusterId: 'test' } };
  const options = { raft, snapshotSource, store: { revision: 4 }, directory: { list: () => [] } };
  addClusterService({ addService } as never, options as never);
  const getAuthContext = () => ({ sslPeerCertificate: { subject: { CN: 'admin', O: 'system:masters' } } });
  const call = (method: string) =>
    new Promise((resolve) =>
      addService.mock.lastCall![1][method]({ request: {}, getAuthContext }, (error: unknown, response: unknown) =>
        resolve(error ?? response),
      ),
    );
  expect(await call('getCluster')).toMatchObject({ term: 3n, level: 0 });
  expect(await call('restart')).toMatchObject({
    code: grpc.status.FAILED_PRECONDITION,
    details: expect.stringContaining('cannot restart'),
  });
});

test('masterStatus and addMasterMetrics work with the released parts of the store and the Raft node', async () => {
  const stateHash = () => ({ appliedIndex: 7, revision: 4, hash: 'h' });
  const status = await masterStatus('one', { status: async () => ({ term: 3 }) as never }, { stateHash }, new Map());
  expect(status).toMatchObject({ term: 3, appliedIndex: 7, members: [] });
  const metrics = new MetricsRegistry();
  addMasterMetrics(metrics, {
    raft: { leadership: () => ({ term: 3 }) as never },
    store: { stateHash, revision: 4, compactedRevision: 0, range: () => ({ count: 0 }) as never },
    registry: { definitions: [] } as never,
    version: 'v1',
  });
  expect(metrics.text()).toContain('trimast_store_revision 4');
});
