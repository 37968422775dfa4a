/** Tests two masters with separate PKI directories and an agent, as if on three hosts. */

import { X509Certificate } from 'node:crypto';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { type GrpcListener, listenForGrpc } from '../../lib/grpc/listener.ts';
import { checkMasterIdentity, GrpcClient, type TlsFiles } from '../../lib/grpc/service.ts';
import { silentLogger } from '../../lib/logger.ts';
import { issuedAtMs } from '../../lib/tls/issued-at.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../../lib/tls/reloading-credentials.ts';
import { fingerprintsOf } from '../../lib/tls/trusted-authorities.ts';
import type { CertificateRequest } from '../../pki/certificate-authority.ts';
import {
  agentCertificate,
  etcdClientCertificate,
  frontProxyCertificate,
  loadBalancerCertificate,
  masterCertificate,
  userCertificate,
} from '../../pki/identities.ts';
import { createKey, proveKey } from '../../pki/new-key.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { askMaster } from '../../pki/renewal/ask-master.ts';
import { keepCertificates } from '../../pki/renewal/keeper.ts';
import { certificatesPath, type RenewAnswer, type ReportAnswer, renewalPurpose } from '../../pki/renewal/messages.ts';
import { savePreviousIdentity } from '../../pki/renewal/previous-identity.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { nextStep, waitingFor } from './authority-change.ts';
import { type AuthorityOrder, CertificateApi } from './certificate-api.ts';
import { CertificateRegistry } from './certificate-registry.ts';
import { createCertificateServer } from './http-answers.ts';
import { CertificateRenewer } from './renewer.ts';
import { frontProxyAuthority, SigningAuthority } from './signing-authority.ts';
import { reissueInvalid } from './validity-watch.ts';

const root = mkdtempSync(join(tmpdir(), 'tt-certificates-'));
const pki = new PkiDirectory(join(root, 'one/pki'));
const other = new PkiDirectory(join(root, 'two/pki'));
const frontOf = (folder: PkiDirectory) => new PkiDirectory(join(folder.path, 'front-proxy'));
const server = new grpc.Server();
const everybody = ['trimast:master:one', 'trimast:master:two'];
let registry: CertificateRegistry;
let listener: GrpcListener;
let shown: ReloadingCertificates;
let masters: { one: CertificateRenewer; two: CertificateRenewer };

beforeAll(async () => {
  await pki.init('test');
  for (const name of ['one', 'two'])
    await pki.ensure(name, masterCertificate({ name, addresses: [], clusterDomain: 'cluster.local' }));
  await pki.ensure('worker-1', agentCertificate('worker-1', ['127.0.0.1']));
  await pki.ensure('etcd-client', etcdClientCertificate);
  await frontOf(pki).initAuthority('front');
  await frontOf(pki).ensure('front-proxy', frontProxyCertificate);
  cpSync(pki.path, other.path, { recursive: true });
  registry = new CertificateRegistry(createMemoryStore().store);
  const care = (folder: PkiDirectory, name: string) => {
    const tls = folder.files(name);
    const signing = new SigningAuthority({ certFile: folder.caFile, keyFile: join(folder.path, 'ca.key') });
    const others = () => [`127.0.0.1:${listener.port}`];
    const frontProxy = frontOf(folder).files('front-proxy');
    const caretaker = new CertificateRenewer({
      config: { tls, frontProxy },
      names: name === 'two' ? ['two.example', '10.0.0.2', 'fd00::2'] : [],
      signing,
      registry,
      days: 30,
      others,
      logger: silentLogger,
    });
    return { tls, signing, caretaker };
  };
  const [one, two] = [care(pki, 'one'), care(other, 'two')];
  masters = { one: one.caretaker, two: two.caretaker };
  const office = new CertificateApi({
    ...{ clusterId: 'test', caFile: pki.caFile, signing: one.signing, registry, days: 30, logger: silentLogger },
    frontProxy: frontProxyAuthority(frontOf(pki)),
    expected: async () => everybody,
    members: {
      network: { serviceCidr: '10.96.0.0/16', clusterDomain: 'cluster.local', virtualAddress: '10.0.0.100' },
      hasMaster: (name) => everybody.includes(`trimast:master:${name}`),
      hasNode: (name) => name.startsWith('worker-'),
    },
  });
  shown = new ReloadingCertificates(one.tls);
  listener = await listenForGrpc(server, {
    ...{ host: '127.0.0.1', port: 0, logger: silentLogger },
    certificates: shown,
    http: createCertificateServer(office),
  });
});
afterAll(() => {
  listener.close();
  server.forceShutdown();
  rmSync(root, { recursive: true });
});

function ask<T>(files: TlsFiles, path: string, question?: object, { port } = listener): Promise<T> {
  const [ca, cert, key] = [files.caFile, files.certFile, files.keyFile].map((file) => readFileSync(file));
  const pems = { ca: ca!, cert: cert!, key: key! };
  return askMaster<T>(`127.0.0.1:${port}`, pems, certificatesPath + path, question);
}

const worker = pki.files('worker-1');

test('an agent can renew only its own identity', async () => {
  const key = createKey();
  const renew = (files: TlsFiles, name: string) => {
    const proof = Buffer.from(proveKey(key, renewalPurpose(name))).toString('base64');
    return ask<RenewAnswer>(files, '/renew', { publicKey: key.publicKeyPem, proof });
  };
  const renewed = new X509Certificate((await renew(worker, 'system:node:worker-1')).certificate);
  const present = new X509Certificate(readFileSync(worker.certFile));
  expect([renewed.subject, renewed.subjectAltName]).toEqual([present.subject, present.subjectAltName]);
  await expect(renew(worker, 'system:node:worker-2')).rejects.toThrow('did not prove that it has the private key');
  await expect(renew(pki.files('etcd-client'), 'etcd-client')).rejects.toThrow('only members of the cluster');
  await expect(ask(worker, '/authority', { action: 'replace' })).rejects.toThrow('only administrators');
  await expect(ask(worker, '/authority-key', { authority: '' })).rejects.toThrow('only masters');
  await expect(ask(worker, '')).rejects.toThrow('only administrators');
});

async function renewAs(request: CertificateRequest): Promise<X509Certificate> {
  await pki.ensure('caller', request, { force: true });
  const key = createKey();
  const proof = Buffer.from(proveKey(key, renewalPurpose(request.commonName))).toString('base64');
  const answer = await ask<RenewAnswer>(pki.files('caller'), '/renew', { publicKey: key.publicKeyPem, proof });
  return new X509Certificate(answer.certificate);
}

const masterNamed = (name: string) => masterCertificate({ name, addresses: [], clusterDomain: 'cluster.local' });

test('users, deleted nodes and removed masters cannot renew their certificates', async () => {
  for (const group of ['system:masters', 'system:nodes', 'trimast:load-balancers'])
    await expect(renewAs(userCertificate('alice', [group]))).rejects.toThrow('"alice" is a user');
  await expect(renewAs(agentCertificate('deleted', ['10.0.0.9']))).rejects.toThrow('there is no Node "deleted"');
  await expect(renewAs(masterNamed('removed'))).rejects.toThrow('is not a master of this cluster');
  await expect(ask(pki.files('caller'), '/authority-key', { authority: '' })).rejects.toThrow('is not a master');
  expect((await renewAs(masterNamed('two'))).subject).toContain('CN=trimast:master:two');
  expect((await renewAs(loadBalancerCertificate('lb'))).subject).toContain('CN=trimast:lb:lb');
});

test('a renewed certificate keeps its issue time, so that it cannot escape a revocation', async () => {
  expect(issuedAtMs(await renewAs({ ...agentCertificate('worker-3', []), issuedMs: 1_234 }))).toBe(1_234);
});

test("a node's renewed certificate loses extra groups and the API's names and addresses", async () => {
  const renewed = await renewAs({
    ...agentCertificate('worker-3', ['10.0.0.3', '10.96.0.1', '10.0.0.100']),
    organizations: ['system:nodes', 'system:masters'],
    dnsNames: ['worker-3', 'kubernetes.default.svc'],
  });
  expect(renewed.subject).toBe('O=system:nodes\nCN=system:node:worker-3');
  expect(renewed.subjectAltName).toBe('DNS:worker-3, IP Address:10.0.0.3');
});

test("an agent does not accept a node's certificate at a master's address", async () => {
  const certificates = new ReloadingCertificates(worker);
  const node = await listenForGrpc(server, {
    host: '127.0.0.1',
    port: 0,
    logger: silentLogger,
    certificates,
    http: createServer(),
  });
  onTestFinished(() => node.close());
  await expect(ask(worker, '/report', { trusted: [] }, node)).rejects.toThrow('not a master');
  const call = ({ port }: GrpcListener) => {
    const credentials = reloadingClientCredentials(certificates, checkMasterIdentity);
    const client = new GrpcClient(ClusterService, `127.0.0.1:${port}`, credentials);
    return client.unary(ClusterService.method.getCluster, {}).finally(() => client.close());
  };
  await expect(call(node)).rejects.toThrow('not a master');
  await expect(call(listener)).rejects.toMatchObject({ code: grpc.status.UNIMPLEMENTED });
});

test('an agent with an expired certificate gets an error that says so', async () => {
  const nowMs = Date.now();
  const late = new PkiDirectory(pki.path);
  vi.spyOn(Date, 'now').mockReturnValue(nowMs - 3 * 86_400_000);
  await late.ensure('late', { ...agentCertificate('late', ['127.0.0.1']), days: 1 });
  vi.restoreAllMocks();
  await expect(ask(late.files('late'), '/report', { trusted: [] })).rejects.toThrow(
    /refuses this client: its certificate "system:node:late" has expired: it was valid until/,
  );
});

/** Runs `work` with the clock shifted by `days`. */
async function withClockOff(days: number, work: () => Promise<unknown>): Promise<void> {
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + days * 86_400_000);
  await work().finally(() => now.mockRestore());
}

const validFromMs = ({ certFile }: TlsFiles) => Date.parse(new X509Certificate(readFileSync(certFile)).validFrom);

test('a master reissues a certificate that is not yet valid, unless its clock predates the CA', async () => {
  const tls = pki.files('early');
  const config = { tls, signing: { certFile: pki.caFile, keyFile: join(pki.path, 'ca.key') } };
  const request = masterCertificate({ name: 'early', addresses: [], clusterDomain: 'cluster.local' });
  await withClockOff(330, () => pki.ensure('early', request));
  await withClockOff(-1_000, () => reissueInvalid(config, silentLogger));
  expect(validFromMs(tls)).toBeGreaterThan(Date.now());
  await reissueInvalid(config, silentLogger);
  expect(validFromMs(tls)).toBeLessThan(Date.now());
});

test('an agent replaces a certificate that is not yet valid by presenting its previous one', async () => {
  const files = pki.files('worker-2');
  const issue = () => pki.ensure('worker-2', agentCertificate('worker-2', ['127.0.0.1']));
  await issue();
  savePreviousIdentity(files, {
    ca: readFileSync(files.caFile),
    cert: readFileSync(files.certFile),
    key: readFileSync(files.keyFile),
  });
  await withClockOff(350, issue);
  expect(validFromMs(files)).toBeGreaterThan(Date.now());
  onTestFinished(
    keepCertificates({ identities: [files], masters: () => [`127.0.0.1:${listener.port}`], logger: silentLogger }),
  );
  await expect.poll(() => validFromMs(files) < Date.now(), { timeout: 20_000 }).toBe(true);
});

test('a renewal request that is dated in the future is ignored', async () => {
  const own = new CertificateRegistry(createMemoryStore().store);
  await own.renewAll(Date.now() + 86_400_000);
  expect(own.renewBeforeMs).toBe(0);
});

/**
 * Runs both masters' certificate upkeep. The files are backdated, because a master reports only files old enough to be
 * in use.
 */
async function look(): Promise<void> {
  for (let round = 0; round < 2; round++) {
    for (const folder of [pki.path, other.path])
      for (const name of readdirSync(folder)) utimesSync(join(folder, name), new Date(), new Date(Date.now() - 60_000));
    for (const master of Object.values(masters)) await master.look();
    // A real master's ports reload a changed file within a second.
    shown.refresh();
  }
}

const waiting = () => waitingFor(registry.change!, everybody, new Map(registry.list().map((one) => [one.name, one])));
const order = (question: AuthorityOrder) => ask(pki.files('one'), '/authority', question);

test("a master reissues its certificate once if it lacks one of the master's names", async () => {
  await look();
  const read = () => readFileSync(other.files('two').certFile, 'utf8');
  const made = read();
  const { subjectAltName } = new X509Certificate(made);
  expect(subjectAltName).toMatch(/DNS:two, .*DNS:two\.example, .*IP Address:10\.0\.0\.2, IP Address:FD00:/);
  await look();
  expect(read()).toBe(made);
});

test('masters with separate directories share the new CA key, and all members follow each step', async () => {
  await look();
  const [old] = fingerprintsOf(readFileSync(other.caFile));
  await order({ action: 'replace' });
  await expect(order({ action: 'replace' })).rejects.toThrow('already in progress');
  expect(waiting()).toEqual(everybody);
  const trusted = [old!];
  expect(await ask<ReportAnswer>(worker, '/report', { trusted })).toMatchObject({ drop: [], renew: false });
  for (const step of ['trust', 'issue', 'drop']) {
    expect(registry.change?.step).toBe(step);
    await look();
    expect(waiting(), step).toEqual([]);
    await registry.saveChange(registry.change, nextStep(registry.change!, Date.now()));
    // The agent still has its certificate from the old CA.
    if (step === 'trust') {
      await look();
      expect(await ask<ReportAnswer>(worker, '/report', { trusted })).toMatchObject({ drop: [], renew: true });
    }
  }
  for (const folder of [pki, other])
    expect(fingerprintsOf(readFileSync(folder.caFile))).toEqual([registry.change!.signer]);
  const authority = new X509Certificate(readFileSync(other.caFile));
  expect(new X509Certificate(readFileSync(other.files('two').certFile)).verify(authority.publicKey)).toBe(true);
  expect(readFileSync(join(other.path, 'ca.key'), 'utf8')).toBe(readFileSync(join(pki.path, 'ca.key'), 'utf8'));
  const front = frontOf(other).files('front-proxy');
  expect(fingerprintsOf(readFileSync(front.caFile))).toEqual([registry.change!.frontProxy!.signer]);
  const frontAuthority = new X509Certificate(readFileSync(front.caFile));
  expect(new X509Certificate(readFileSync(front.certFile)).verify(frontAuthority.publicKey)).toBe(true);
  await look();
  expect(
    readdirSync(other.path, { recursive: true })
      .map(String)
      .filter((name) => /next|tmp|lock/.test(name)),
  ).toEqual([]);
});

test('a rotation can be rolled back before the new CA has signed anything', async () => {
  await look();
  const files = [pki, other].flatMap((folder) => [folder.caFile, frontOf(folder).caFile]);
  const trusted = () => files.map((file) => fingerprintsOf(readFileSync(file)));
  const before = trusted();
  await order({ action: 'replace' });
  await look();
  expect(trusted().map(({ length }) => length)).toEqual([2, 2, 2, 2]);
  await order({ action: 'take-back' });
  await look();
  expect(waiting()).toEqual([]);
  expect(trusted()).toEqual(before);
});

test("cleanup after the last rotation keeps the next rotation's key, and a lost key allows a rollback", async () => {
  await look();
  const last = registry.change!;
  expect(last.step).toBe('drop');
  await registry.saveChange(last, { ...last, step: 'done' });
  await look();
  const { change: done } = registry;
  await order({ action: 'replace' });
  // Simulates a master that has not seen the new rotation yet.
  vi.spyOn(registry, 'change', 'get').mockReturnValue(done);
  await masters.one.look();
  vi.restoreAllMocks();
  await look();
  expect(waiting()).toEqual([]);

  const keys = [pki, other].flatMap(({ path }) =>
    readdirSync(path)
      .filter((name) => name.startsWith('ca.key.next'))
      .map((name) => join(path, name)),
  );
  expect(keys).toHaveLength(2);
  await registry.saveChange(registry.change, nextStep(registry.change!, Date.now()));
  await expect(order({ action: 'take-back' })).rejects.toThrow('cannot be taken back');
  for (const key of keys) rmSync(key);
  await order({ action: 'take-back' });
  await look();
  expect(waiting()).toEqual([]);
  expect(fingerprintsOf(readFileSync(pki.caFile))).toEqual([registry.change!.signer]);
});
