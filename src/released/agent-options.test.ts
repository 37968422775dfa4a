/** Calls the agent's functions with only the options that releases faf274d and 8b724f9 had. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { ManualClock, systemClock } from '../lib/clock.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { NetworkView } from '../network/view.ts';
import { Housekeeping } from '../node-agent/housekeeping/housekeeping.ts';
import { Announcer } from '../node-agent/network/announcer.ts';
import { ipBatch } from '../node-agent/network/ip.ts';
import { PodNetwork } from '../node-agent/network/pod-network.ts';
import { completeNetworkingOptions } from '../node-agent/network/released-options.ts';
import { FakeRuntime } from '../node-agent/testing/fake-runtime.ts';
import { testPod } from '../node-agent/testing/pods.ts';
import { createDiskStorage } from '../node-agent/volumes/pod-storage.ts';

// No test may change the host's network.
vi.mock('../node-agent/network/ip.ts', () => ({
  ip: vi.fn(),
  ipBatch: vi.fn(),
  ipJson: async () => [],
  tellNeighbours: vi.fn(),
}));

const root = mkdtempSync(join(tmpdir(), 'trimast-released-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const patience = { timeout: 20_000 };

test('Housekeeping collects an unused image only if it has a repository digest', async () => {
  const clock = new ManualClock(0);
  const image = (id: string, digests: string[]) => ({ id, tags: [id], digests, sizeBytes: 1, pinned: false });
  const removed: string[] = [];
  const runtime = Object.assign(new FakeRuntime(() => clock.nowMs()), {
    listImages: async () => [image('loaded', []), image('pulled', ['example.com/a@sha256:1'])],
    removeImage: async (id: string) => void removed.push(id),
    imageFileSystem: async () => ({ path: root, usedBytes: 0 }),
  });
  const housekeeping = new Housekeeping({
    ...{ runtime, clock, logger, dataDir: root, workers: new Map(), onImages: () => {}, onProcessLimit: () => {} },
    settings: { imageGcHighThresholdPercent: 0, imageGcLowThresholdPercent: 0, evictionHard: {} },
    ...{ storage: {} as never, stats: {} as never, cgroups: undefined as never },
  });
  onTestFinished(() => housekeeping.stop());
  await housekeeping.look();
  clock.advance(600_000);
  await housekeeping.look();
  expect(removed).toEqual(['pulled']);
});

test('createDiskStorage mounts one tmpfs for secrets next to the root', async () => {
  const mounted: string[] = [];
  const mounter = {
    tmpfs: async (target: string) => void mounted.push(target),
    below: async (folder: string) => mounted.filter((path) => path.startsWith(`${folder}/`)),
    ...{ bind: async () => {}, unmount: async () => {} },
  };
  const storage = createDiskStorage({ root: join(root, 'pods'), logsRoot: root, clusterDomain: 'local', mounter });
  const downwardAPI = { items: [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }] };
  const pod = testPod({
    volumes: [{ name: 'info', downwardAPI }],
    containers: [{ name: 'app', volumeMounts: [{ name: 'info', mountPath: '/info' }] }],
  });
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  const context = { pod, podIps: [], hostIp: '192.0.2.1', nodeName: 'n', allocatable };
  for (let round = 0; round < 2; round++) await storage.prepare(pod, context, {} as never);
  expect(mounted).toEqual([join(root, 'pods-secrets')]);
  expect(readFileSync(join(root, 'pods-secrets/uid-1/info/name'), 'utf8')).toBe('web');
});

test('Announcer serves an address on a link that is down', async () => {
  const view = new NetworkView();
  const link = { name: 'test0', ifindex: 2, mac: '02:00:00:00:00:01', isUp: false };
  const send = vi.fn();
  const announcer = new Announcer({
    ...{ nodeName: 'n', view, file: join(root, 'announced.json'), clock: new ManualClock(), logger },
    openSocket: () => ({ send, receive: () => [], close: () => {} }),
    host: {
      ...{ present: async () => ({ lent: new Map(), kept: new Map() }), hold: async () => {}, release: async () => {} },
      ...{ linkTo: async () => link, refresh: async () => link },
    },
  });
  onTestFinished(() => announcer.stop());
  const object = {
    metadata: { name: 's', resourceVersion: '1', annotations: { 'trimast.io/announced-by': 'n' } },
    spec: { type: 'LoadBalancer' },
    status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } },
  };
  view.apply([{ resource: 'services', key: 's', object }], 1n);
  await vi.waitFor(() => expect(send).toHaveBeenCalled(), patience);
});

test('PodNetwork adds no route in a cluster that encrypts pod traffic', async () => {
  const view = new NetworkView();
  view.encryption = { mode: 'wireguard' } as never;
  const network = new PodNetwork({
    ...{ nodeName: 'n', cniConfDir: join(root, 'cni'), ipamDir: root, overlay: 'auto', clusterDns: [], view, logger },
    ...{ nftables: {} as never, clock: systemClock, onRepaired: () => {} },
  });
  onTestFinished(() => network.stop());
  view.apply([{ resource: 'nodes', key: 'n', object: { metadata: { name: 'n' } } }], 1n);
  await expect.poll(() => network.failure, patience).toContain('needs the option "encryption"');
  expect(ipBatch).not.toHaveBeenCalled();
});

test('the defaults of startNetworking turn its parts on, leave the firewall alone, and keep getters live', () => {
  let nameservers = ['192.0.2.1'];
  const options = completeNetworkingOptions({
    get nameservers() {
      return nameservers;
    },
  } as never);
  nameservers = ['192.0.2.2'];
  expect(options).toMatchObject({
    podNetwork: true,
    serviceProxy: true,
    networkPolicy: true,
    hostFirewall: 'never',
    nameservers,
  });
});
