/**
 * Tests pod certificates and trust bundles in real containers, with this test as the signer. It takes over five
 * minutes, because the API allows no earlier `beginRefreshAt`.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PodCertificateRequest } from '../../src/api/generated/types/certificates-v1.ts';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { createCa } from '../../src/pki/certificate-authority.ts';
import { deniedStatus, issuedStatus } from '../../src/pki/testing/pod-signer.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const signerName = 'example.com/pods';
const ca = await createCa('pods');
/** How far the signer backdates certificates. `notBefore` must be within five minutes of the master's time. */
const backdateMs = 280_000;

const apply = (object: object) => cluster.kubectl('apply -f -', JSON.stringify(object));
const applyBundle = (name: string, trustBundle: string) =>
  apply({
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'ClusterTrustBundle',
    metadata: { name: `example.com:pods:${name}` },
    spec: { signerName, trustBundle },
  });

function applyPod(name: string) {
  const podCertificate = { signerName, keyType: 'ECDSAP384', keyPath: 'key', certificateChainPath: 'chain' };
  const sources = [{ podCertificate }, { clusterTrustBundle: { signerName, labelSelector: {}, path: 'roots' } }];
  const volumeMounts = [{ name: 'tls', mountPath: '/tls' }];
  const containers = [{ name: 'main', image: 'trimast.local/busybox', command: ['sleep', 'infinity'], volumeMounts }];
  const spec = { terminationGracePeriodSeconds: 0, containers, volumes: [{ name: 'tls', projected: { sources } }] };
  return apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
}

async function requestsOf(pod: string): Promise<PodCertificateRequest[]> {
  const query = `get podcertificaterequests --field-selector spec.podName=${pod}`;
  return (await cluster.json<{ items: PodCertificateRequest[] }>(query)).items;
}

const pendingRequest = (pod: string) =>
  waitFor('a pending request', async () => (await requestsOf(pod)).find(({ status }) => !status?.conditions));
const answer = (request: PodCertificateRequest, status: object) =>
  cluster.kubectl('replace --subresource status -f -', JSON.stringify({ ...request, status }));
const read = (file: string) => cluster.kubectl(`exec web -- cat /tls/${file}`);
const container = async (pod: string) => (await cluster.json<Pod>(`get pod ${pod}`)).status?.containerStatuses?.[0];

async function issue(): Promise<void> {
  const request = await pendingRequest('web');
  const status = await issuedStatus(ca, request.spec.stubPKCS10Request, Date.now() - backdateMs);
  await answer(request, status);
  await waitFor('the certificate in the container', async () => (await read('chain')) === status.certificateChain);
  expect(new X509Certificate(status.certificateChain).checkPrivateKey(createPrivateKey(await read('key')))).toBe(true);
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  await applyBundle('first', ca.certificatePem);
});

afterAll(() => cluster.destroy());

test('a pod waits for its certificate, and gets it with its key on tmpfs', async () => {
  await applyPod('web');
  await waitFor('the reason', async () => (await cluster.kubectl('get events')).includes('has not issued'));
  expect((await container('web'))?.containerID).toBeUndefined();
  await issue();
  expect(await read('roots')).toBe(ca.certificatePem);
  expect(await cluster.kubectl('exec web -- cat /proc/mounts')).toContain(' /tls tmpfs ro,');
});

test('a pod whose certificate request is denied gets an event and does not start', async () => {
  await applyPod('denied');
  await answer(await pendingRequest('denied'), deniedStatus('not this pod'));
  await waitFor('the event', async () => /Denied .*Policy: not this pod/.test(await cluster.kubectl('get events')));
  expect((await container('denied'))?.containerID).toBeUndefined();
  await cluster.kubectl('delete pod denied');
});

test('after an agent restart, the container and certificate are kept and trust bundle changes are applied', async () => {
  const before = [(await container('web'))?.containerID, await read('key')];
  await cluster.must('stop', 'worker-1');
  const next = await createCa('next');
  await applyBundle('second', next.certificatePem + ca.certificatePem);
  await cluster.must('start', 'worker-1');
  const both = [ca.certificatePem, next.certificatePem].sort().join('');
  await waitFor('both roots, each once', async () => (await read('roots')) === both);
  await cluster.kubectl('delete clustertrustbundle example.com:pods:second');
  await waitFor('one root', async () => (await read('roots')) === ca.certificatePem);
  expect([(await container('web'))?.containerID, await read('key')]).toEqual(before);
  expect(await requestsOf('web')).toHaveLength(1);
});

test('the key and certificate are rotated without restarting the container', { timeout: 480_000 }, async () => {
  const [before, key] = [await container('web'), await read('key')];
  const [first] = await requestsOf('web');
  const watch = cluster.spawnKubectl(['get', 'podcertificaterequests', '--watch', '--field-selector=spec.podName=web']);
  let seen = '';
  watch.stdout.on('data', (chunk) => {
    seen += chunk;
  });
  await waitFor('the next request', async () => seen.includes('Pending'), 400_000).finally(() => watch.kill());
  const { metadata } = await pendingRequest('web');
  expect(metadata!.creationTimestamp! >= first!.status!.beginRefreshAt!).toBe(true);
  expect(await read('key')).toBe(key);
  await issue();
  expect(await read('key')).not.toBe(key);
  expect(await container('web')).toMatchObject({ containerID: before!.containerID, restartCount: 0 });
});
