import { expect, test } from 'vitest';
import { mirrorAnnotation } from '../../api/meta/pod-references.ts';
import type { RevokedIdentity } from '../../lib/cluster-protocol/revoked-identity.ts';
import { ImageReports } from './image-reports.ts';

const name = 'docker.io/library/app:1';
const report = (digest: number, atMs: number, everyPod = false) =>
  [{ name, digest: Buffer.alloc(32, digest), atMs: BigInt(atMs), everyPod, secrets: [] }] as never;

/**
 * Each node has one pod with the node's name. `runner` was assigned a pod with the image, and `mirror` has it in a
 * mirror pod.
 */
function start() {
  const pod = (_: string, node: string) => ({
    metadata: { annotations: node === 'mirror' ? { [mirrorAnnotation]: 'x' } : {} },
    spec: { containers: [{ name: 'main', image: node === 'other' ? 'other:1' : 'app:1' }] },
  });
  const revoked: RevokedIdentity[] = [];
  const listeners: (() => void)[] = [];
  const reports = new ImageReports(
    { podsListed: Promise.resolve(true), itemsOf: (node) => [`pods/default/${node}`], pod },
    { current: () => revoked, onChange: (listener) => listeners.push(listener) },
  );
  const revoke = (node: string) => {
    revoked.push({ name: `system:node:${node}`, cutoffMs: 1 });
    for (const listener of listeners) listener();
  };
  return { reports, revoke, found: () => [reports.find(name)?.digest[0], reports.find(name)?.everyPod] };
}

test.each(['other', 'mirror'])(
  'node "%s", which was not assigned the image, cannot override its digest or pull permissions',
  async (node) => {
    const { reports, found } = start();
    await reports.reporter('runner')(report(1, 10));
    await reports.reporter(node)(report(1, 20, true));
    await reports.reporter(node)(report(2, 30, true));
    expect(found()).toEqual([1, false]);
  },
);

test('an image report from a node that was not assigned the image counts only until an assigned node reports', async () => {
  const { reports, found } = start();
  await reports.reporter('other')(report(2, 30));
  expect(found()).toEqual([2, false]);
  await reports.reporter('runner')(report(1, 10));
  expect(found()).toEqual([1, false]);
});

test('drops the reports of a revoked node, and ignores its open stream', async () => {
  const { reports, revoke, found } = start();
  const stream = reports.reporter('runner');
  await reports.reporter('other')(report(1, 10));
  await stream(report(2, 20));
  revoke('runner');
  await stream(report(3, 30));
  expect(found()).toEqual([1, false]);
  await reports.reporter('runner')(report(4, 40));
  expect(found()).toEqual([4, false]);
});
