import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Volume } from '../../../api/generated/types/core-v1.ts';
import type { TrustAnchors } from '../../../api/meta/pod-projections.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { testPod } from '../../testing/pods.ts';
import { createDiskStorage, type PodStorage } from '../pod-storage.ts';
import { FakeMounter } from '../testing/fake-mounter.ts';
import { type ProjectionNode, Projections } from './index.ts';

let folder: string;
let anchors: TrustAnchors | undefined;
let events: string[];
let storage: PodStorage;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'projections-'));
  [anchors, events] = [undefined, []];
  const node = {
    wanted: { get: () => anchors, subscribe: () => () => undefined },
    recordPodEvent: (_uid: string, _type: string, _reason: string, message: string) => events.push(message),
  } as unknown as ProjectionNode;
  const memoryRoot = join(folder, 'memory');
  const projections = new Projections({ node: Promise.resolve(node), memoryRoot, clock: new ManualClock() });
  const places = { root: join(folder, 'pods'), memoryRoot, logsRoot: join(folder, 'logs') };
  storage = createDiskStorage({ ...places, clusterDomain: 'cluster.local', mounter: new FakeMounter(), projections });
});
afterEach(() => rm(folder, { recursive: true }));

function prepare(volumes: Volume[], token = 'first'): Promise<void> {
  const pod = testPod({ volumes });
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  const objects = { configMap: () => undefined, secret: () => undefined, token: () => token };
  return storage.prepare(pod, { pod, podIps: [], hostIp: '', nodeName: '', allocatable }, objects);
}

const read = (path: string) => readFile(join(folder, 'pods', testPod().metadata.uid, 'volumes/v', path), 'utf8');
const token = { serviceAccountToken: { path: 'token' } };
const trusting = (optional: boolean): Volume[] => [
  { name: 'v', projected: { sources: [{ clusterTrustBundle: { name: 'roots', path: 'ca', optional } }, token] } },
];

test('an optional bundle is written empty only once a master has confirmed that it does not exist', async () => {
  await expect(prepare(trusting(true))).rejects.toThrow('no master has sent the ClusterTrustBundles');
  anchors = { bundles: 0, pem: '' };
  await expect(prepare(trusting(false))).rejects.toThrow('clustertrustbundle "roots" not found');
  await prepare(trusting(true));
  expect(await read('ca')).toBe('');
});

test('the file of a deleted ClusterTrustBundle is kept, and the token in the same volume is still renewed', async () => {
  anchors = { bundles: 1, pem: 'roots' };
  await prepare(trusting(false));
  anchors = { bundles: 0, pem: '' };
  await prepare(trusting(false), 'second');
  expect([await read('ca'), await read('token')]).toEqual(['roots', 'second']);
  expect(events).toEqual(['volume "v" keeps its previous files: clustertrustbundle "roots" not found']);
});

test('the token is still renewed in a volume that an older agent wrote without the bundle', async () => {
  await prepare([{ name: 'v', projected: { sources: [token] } }]);
  await prepare(trusting(false), 'second');
  expect(await read('token')).toBe('second');
});

test('a volume whose ConfigMap is missing does not keep a later volume from being renewed', async () => {
  const volumes = [
    { name: 'gone', configMap: { name: 'gone' } },
    { name: 'v', projected: { sources: [token] } },
  ];
  await expect(prepare(volumes, 'second')).rejects.toThrow('configmap "gone" not found');
  expect(await read('token')).toBe('second');
});
