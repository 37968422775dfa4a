import { afterEach, beforeEach, expect, it } from 'vitest';
import type { DeviceTaintRule, ResourceClaim, ResourceSlice } from '../../api/generated/types/resource-v1.ts';
import { deviceTaintRules } from '../../api/meta/device-taints.ts';
import { resources } from '../../api/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { timestamp } from '../shared/time.ts';
import { contextFor, type Harness, ManualClock } from '../testing/harness.ts';
import { freezeCache } from '../testing/late-cache.ts';
import { nodeOf, podOf } from '../testing/objects.ts';
import { deviceTaintEvictionController } from './controller.ts';

const { resourceClaims: claims, resourceSlices: slices } = resources;
const key = { namespace: 'default', name: 'gpu' };
const taint = { key: 'broken', effect: 'NoExecute', timeAdded: timestamp(0) };

let clock: ManualClock;
let h: Harness;
beforeEach(() => {
  clock = new ManualClock();
  const client = new FakeApiClient(clock);
  h = { client, ...contextFor(client, clock) };
  client.seed(resources.nodes, nodeOf('a'));
  client.seed(resources.pods, podOf({ name: 'web', node: 'a' }));
});
afterEach(() => h.stop());

function seedClaim(tolerationSeconds: number, device = 'x'): void {
  const tolerations = [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds }];
  h.client.seed<ResourceClaim>(claims, {
    metadata: { ...key, uid: 'claim' },
    spec: {},
    status: {
      allocation: { devices: { results: [{ request: 'r', driver: 'd', pool: 'p', device, tolerations }] } },
      reservedFor: [{ resource: 'pods', name: 'web', uid: 'uid-web' }],
    },
  });
}

const seedRule = () =>
  h.client.seed<DeviceTaintRule>(deviceTaintRules, {
    metadata: { name: 'rule' },
    spec: { deviceSelector: { device: 'x' }, taint },
  });
const seedSlice = (...taints: (typeof taint)[]) =>
  h.client.seed<ResourceSlice>(slices, {
    metadata: { name: 'slice', uid: 'slice' },
    spec: { driver: 'd', pool: { name: 'p', generation: 1, resourceSliceCount: 1 }, devices: [{ name: 'x', taints }] },
  });

async function pass(seconds: number): Promise<void> {
  await h.client.idle(5);
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000);
    await h.client.idle(2);
  }
}

const start = () => void deviceTaintEvictionController(h.context).run();
function changeLeader(pauseMs: number): void {
  h.stop();
  clock.advance(pauseMs);
  h = { client: h.client, ...contextFor(h.client, clock) };
  start();
}
const isEvicted = () => h.client.all(resources.pods)[0]?.metadata?.deletionTimestamp !== undefined;

it.each([
  ['rule', seedRule],
  ['slice', () => seedSlice(taint)],
])('evicts immediately for an untolerated taint from a %s', async (_, seed) => {
  seedClaim(0);
  seed();
  start();
  await pass(0);
  expect(isEvicted()).toBe(true);
});

it('carries the elapsed toleration time over to a new leader, without counting the time without a leader', async () => {
  seedClaim(60);
  seedRule();
  for (const expected of [false, false, true]) {
    changeLeader(3_600_000);
    await pass(25);
    expect(isEvicted()).toBe(expected);
  }
});

it('pauses toleration time while every node is unreachable', async () => {
  seedClaim(10);
  seedRule();
  h.client.seed(resources.nodes, nodeOf('a', 'Unknown'));
  start();
  await pass(20);
  h.client.seed(resources.nodes, nodeOf('a'));
  await pass(8);
  expect(isEvicted()).toBe(false);
  await pass(4);
  expect(isEvicted()).toBe(true);
});

it('removes the saved timer when the taint is removed', async () => {
  seedClaim(60);
  seedRule();
  start();
  await pass(15);
  h.client.remove(deviceTaintRules, { name: 'rule' });
  await pass(2);
  expect(h.client.find(claims, key)?.metadata?.annotations ?? {}).toEqual({});
});

it.each([
  ['the rule was deleted', seedRule, deviceTaintRules, () => h.client.remove(deviceTaintRules, { name: 'rule' })],
  ['the driver withdrew the taint', () => seedSlice(taint), slices, () => seedSlice()],
  ['the claim got another device', seedRule, claims, () => seedClaim(0, 'y')],
])('does not evict if %s, even with a stale cache', async (_, seed, resource, change) => {
  seedClaim(0);
  seed();
  await freezeCache(h, resource);
  change();
  start();
  await pass(2);
  expect(isEvicted()).toBe(false);
});
