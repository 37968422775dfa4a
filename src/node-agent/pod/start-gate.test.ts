import { expect, test } from 'vitest';
import type { PersistentVolumeSpec } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { configAnnotations } from '../static-pods/annotations.ts';
import { testPod } from '../testing/pods.ts';
import { isExclusive, MASTER_WAIT_MS, StartGate } from './start-gate.ts';

const labels = { 'statefulset.kubernetes.io/pod-name': 'db-0' };
const nfs = { server: 'files.example', path: '/data' };

test('a pod is exclusive (must not run on two nodes) if it belongs or belonged to a StatefulSet, unless it is static', () => {
  const ownedBy = (kind: string) =>
    testPod({}, { ownerReferences: [{ apiVersion: 'apps/v1', kind, name: 'db', uid: 'db' }] });
  expect(isExclusive(ownedBy('StatefulSet'), {})).toBe(true);
  expect(isExclusive(ownedBy('ReplicaSet'), {})).toBe(false);
  expect(isExclusive(testPod({}, { labels }), {})).toBe(true);
  expect(isExclusive(testPod({}, { labels, annotations: { [configAnnotations.source]: 'file' } }), {})).toBe(false);
});

test('a pod is exclusive (must not run on two nodes) if another node may reach its storage', () => {
  const pod = testPod({ volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] });
  const withVolume = (spec: PersistentVolumeSpec) => isExclusive(pod, { volumeOfClaim: () => ({ spec }) });
  expect(withVolume({ nfs })).toBe(true);
  expect(withVolume({ csi: { driver: 'san.example', volumeHandle: 'a' } })).toBe(true);
  expect(withVolume({ local: { path: '/data' } })).toBe(false);
  expect(isExclusive(pod, { volumeOfClaim: () => undefined })).toBe(true);
  expect(isExclusive(testPod({ volumes: [{ name: 'data', nfs }] }), {})).toBe(true);
  expect(isExclusive(testPod({ volumes: [{ name: 'data', emptyDir: {} }] }), {})).toBe(false);
});

test('a refusal by a master closes the start gate even after the timeout, but not after a confirmation', () => {
  const clock = new ManualClock();
  const objects = () => ({ configMap: () => undefined, secret: () => undefined });
  const gate = new StartGate({ clock, logger: silentLogger, objects, wake: () => undefined });
  const pod = testPod({}, { labels });
  gate.start();
  clock.advance(MASTER_WAIT_MS - 1);
  expect(gate.holds(pod)).toBe(true);
  clock.advance(1);
  expect(gate.holds(pod)).toBe(false);
  gate.refuse('revoked');
  expect(gate.holds(pod)).toBe(true);
  gate.confirm();
  gate.refuse('revoked');
  expect(gate.holds(pod)).toBe(false);
});

function startedGate() {
  const clock = new ManualClock();
  const warnings: object[] = [];
  const logger = Object.assign(Object.create(silentLogger), { warn: (fields: object) => warnings.push(fields) });
  const objects = () => ({ configMap: () => undefined, secret: () => undefined });
  const gate = new StartGate({ clock, logger, objects, wake: () => undefined });
  gate.start();
  const holdsAfter = (ms: number) => {
    clock.advance(ms);
    return gate.holds(testPod({}, { labels }));
  };
  return { gate, warnings, holdsAfter };
}

test('a refused certificate keeps the start gate closed, and the timeout restarts when a master accepts the certificate', () => {
  const { gate, warnings, holdsAfter } = startedGate();
  gate.refuseCertificate('expired');
  gate.refuseCertificate('expired');
  expect(holdsAfter(10 * MASTER_WAIT_MS)).toBe(true);
  expect(warnings).toEqual([{ reason: 'expired' }]);
  gate.acceptCertificate();
  expect(holdsAfter(MASTER_WAIT_MS - 1)).toBe(true);
  gate.acceptCertificate();
  expect(holdsAfter(1)).toBe(false);
});

test('the start gate of a revoked node stays closed when a master accepts its certificate in TLS', () => {
  const { gate, holdsAfter } = startedGate();
  gate.refuse('revoked');
  gate.refuseCertificate('expired');
  gate.acceptCertificate();
  expect(holdsAfter(10 * MASTER_WAIT_MS)).toBe(true);
});
