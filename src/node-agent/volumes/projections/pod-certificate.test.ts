import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { PodCertificateRequestStatus } from '../../../api/generated/types/certificates-v1.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { createCa } from '../../../pki/certificate-authority.ts';
import { deniedStatus, issuedStatus } from '../../../pki/testing/pod-signer.ts';
import { PodCertificate } from './pod-certificate.ts';
import { createPodKey, type PodKey } from './pod-key.ts';

const ca = await createCa('signer');
const minuteMs = 60_000;
let folder: string;
let clock: ManualClock;
let requested: PodKey[];
let delivered: Map<string, PodCertificateRequestStatus>;
let warnings: string[];
let failure: Error | undefined;
let certificate: PodCertificate;
let sleeps: number;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pod-certificate-'));
  clock = new ManualClock(Date.UTC(2027, 0));
  [requested, delivered, warnings, failure, sleeps] = [[], new Map(), [], undefined, 0];
});
afterEach(async () => {
  await certificate.stop();
  await rm(folder, { recursive: true });
});

/** Runs an action that wakes the certificate's loop, and waits until it sleeps again. */
async function settled(action: () => unknown): Promise<void> {
  const before = sleeps;
  await action();
  await vi.waitFor(() => expect(sleeps).toBeGreaterThan(before), { interval: 1, timeout: 30_000 });
}

function start(): Promise<void> {
  certificate = new PodCertificate({
    source: { signerName: 'example.com/pods', keyType: 'ECDSAP256' },
    stateFile: join(folder, 'state.json'),
    clock: {
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      setTimer(delayMs, callback) {
        sleeps++;
        return clock.setTimer(delayMs, callback);
      },
    },
    async request(key) {
      if (failure) throw failure;
      requested.push(key);
      delivered.set(key.requestName, {});
      return {};
    },
    delivered: (name) => delivered.get(name),
    onIssued: () => undefined,
    warn: (reason) => warnings.push(reason),
  });
  return settled(() => certificate.start());
}

function answer(status: PodCertificateRequestStatus): Promise<void> {
  delivered.set(requested.at(-1)!.requestName, status);
  return settled(() => certificate.wake());
}

const issue = async () => answer(await issuedStatus(ca, requested.at(-1)!.stub, clock.nowMs()));
const pass = (minutes: number) => settled(() => clock.advance(minutes * minuteMs));

test('rotates to a new key at beginRefreshAt, and keeps the old pair until the new one is issued', async () => {
  await start();
  expect(certificate.credential).toBeUndefined();
  await issue();
  const first = certificate.credential!;
  await pass(9);
  expect(requested).toHaveLength(1);
  await pass(1);
  expect(requested).toHaveLength(2);
  expect(certificate.credential).toEqual(first);
  await issue();
  const { keyPem, chainPem } = certificate.credential!;
  expect(keyPem).not.toBe(first.keyPem);
  expect(new X509Certificate(chainPem).checkPrivateKey(createPrivateKey(keyPem))).toBe(true);
  expect(warnings).toEqual([]);
});

test('a restarted agent uses the certificate issued for its pending request, and keeps it without a master', async () => {
  await start();
  await certificate.stop();
  await start();
  await issue();
  const { credential } = certificate;
  await certificate.stop();
  failure = new Error('no master');
  await start();
  expect(certificate.credential).toEqual(credential);
  expect(credential?.keyPem).toBe(requested[0]!.keyPem);
  expect([requested.length, warnings]).toEqual([1, []]);
});

test('reports a denial, and retries with a new key after a growing delay', async () => {
  await start();
  await answer(deniedStatus('not this pod'));
  expect(certificate.problem).toMatch(/denied PodCertificateRequest req-\w+: Policy: not this pod/);
  await pass(1);
  await answer(deniedStatus('still not'));
  await pass(1);
  expect(requested).toHaveLength(2);
  await pass(1);
  expect(new Set(requested.map(({ keyPem }) => keyPem)).size).toBe(3);
  expect(warnings).toEqual(['Denied', 'Denied']);
});

test('recreates a PodCertificateRequest that was deleted', async () => {
  await start();
  delivered.clear();
  await pass(1);
  expect(requested).toEqual([requested[0], requested[0]]);
});

test('keeps its certificate while renewal fails, and warns once when it is overdue and once when it expires', async () => {
  await start();
  await issue();
  const { credential } = certificate;
  failure = new Error('no master');
  await pass(10);
  failure = undefined;
  for (const minutes of [10, 1, 40, 1]) await pass(minutes);
  expect(warnings).toEqual(['FailedCertificateRefresh', 'CertificateOverdueForRefresh', 'CertificateExpired']);
  expect(certificate.credential).toEqual(credential);
  expect(requested).toHaveLength(2);
});

test("does not request another certificate at once if the node's clock is already past beginRefreshAt", async () => {
  await start();
  const status = await issuedStatus(ca, requested[0]!.stub, clock.nowMs());
  clock.wallOffsetMs = 15 * minuteMs;
  await answer(status);
  expect(requested).toHaveLength(1);
});

test('refuses a certificate for another key', async () => {
  await start();
  await answer(await issuedStatus(ca, (await createPodKey('ECDSAP256')).stub, clock.nowMs()));
  expect([certificate.credential, warnings]).toEqual([undefined, ['Failed']]);
});
