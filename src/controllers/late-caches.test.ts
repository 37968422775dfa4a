/** Tests that controllers destroy nothing on the basis of a stale cache. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { definitionOf, specOf } from '../api/custom-resources/testing.ts';
import type { DaemonSet } from '../api/generated/types/apps-v1.ts';
import { type GroupVersionResource, resources } from '../api/types.ts';
import { customResourceDefinitionController } from './custom-resource-definitions/controller.ts';
import { cleanupFinalizer } from './custom-resource-definitions/plan.ts';
import { daemonSetController } from './daemon-set/controller.ts';
import { GarbageCollector } from './garbage-collector/controller.ts';
import { namespaceController } from './namespace/controller.ts';
import { podGcController } from './pod-gc/controller.ts';
import { serviceCidrController } from './service-cidr/controller.ts';
import { customResourceDefinitions } from './shared/custom-resources.ts';
import { type Harness, harness, ManualClock } from './testing/harness.ts';
import { delayCache, freezeCache } from './testing/late-cache.ts';
import { nodeOf, podOf } from './testing/objects.ts';

const deletionTimestamp = '1970-01-01T00:00:00Z';

let clock: ManualClock;
let h: Harness;
beforeEach(() => {
  clock = new ManualClock(60_000);
  h = harness(clock);
});
afterEach(() => h.stop());

const seed = (resource: GroupVersionResource, object: object) => h.client.seed(resource, object);

it('keeps the objects of a CustomResourceDefinition that replaced a deleted one', async () => {
  const things = { group: 'example.com', version: 'v1', resource: 'things' };
  const { metadata, spec } = definitionOf(specOf({}));
  const status = { acceptedNames: spec.names, conditions: [{ type: 'Established', status: 'True' }] };
  const deleted = { ...metadata, uid: 'old', deletionTimestamp, finalizers: [cleanupFinalizer] };
  seed(customResourceDefinitions, { metadata: deleted, spec, status });
  await freezeCache(h, customResourceDefinitions);
  seed(customResourceDefinitions, { metadata: { ...metadata, uid: 'new' }, spec, status });
  seed(things, { metadata: { namespace: 'default', name: 'a' } });
  void customResourceDefinitionController(h.context).run();
  await h.client.idle();
  expect(h.client.all(things)).toHaveLength(1);
});

it('keeps the pod of a DaemonSet on a node that was labeled just before the selector changed', async () => {
  const labels = { app: 'web' };
  const node = nodeOf('a');
  seed(resources.nodes, node);
  seed(resources.pods, podOf({ node: 'a', labels }));
  await delayCache(h, resources.nodes);
  seed(resources.nodes, { ...node, metadata: { ...node.metadata, labels } });
  h.client.seed<DaemonSet>(resources.daemonSets, {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { namespace: 'default', name: 'agent' },
    spec: {
      selector: { matchLabels: labels },
      updateStrategy: { type: 'OnDelete' },
      template: { metadata: { labels }, spec: { nodeSelector: labels, containers: [] } },
    },
  });
  void daemonSetController(h.context).run();
  await h.client.idle();
  expect(h.client.all(resources.pods).map(({ metadata }) => metadata?.deletionTimestamp)).toEqual([undefined]);
});

it('keeps a terminating ServiceCIDR that contains an IPAddress that is not cached yet', async () => {
  const ranges = { group: 'networking.k8s.io', version: 'v1', resource: 'servicecidrs' };
  const addresses = { ...ranges, resource: 'ipaddresses' };
  await delayCache(h, addresses);
  const labels = { 'ipaddress.kubernetes.io/managed-by': 'ipallocator.k8s.io' };
  seed(addresses, { metadata: { name: '10.9.0.5', labels } });
  const finalizers = ['networking.k8s.io/service-cidr-finalizer'];
  seed(ranges, { metadata: { name: 'extra', deletionTimestamp, finalizers }, spec: { cidrs: ['10.9.0.0/24'] } });
  void serviceCidrController(h.context).run();
  await h.client.idle();
  expect(h.client.all(ranges)).toHaveLength(1);
});

it('keeps the contents of a namespace that replaced a terminating one', async () => {
  const spec = { finalizers: ['kubernetes'] };
  seed(resources.namespaces, { metadata: { name: 'shop', uid: 'old', deletionTimestamp }, spec });
  await freezeCache(h, resources.namespaces);
  seed(resources.namespaces, { metadata: { name: 'shop', uid: 'new' }, spec });
  seed(resources.secrets, { metadata: { namespace: 'shop', name: 'key' } });
  const contents = [{ ...resources.secrets, kind: 'Secret', namespaced: true }];
  void namespaceController(h.context, { contents, watched: [] }).run();
  await h.client.idle();
  expect(h.client.all(resources.secrets)).toHaveLength(1);
});

it.each([
  ['lost its owner reference', { ownerReferences: [] }, 1],
  ['only got a label', { labels: { seen: 'yes' } }, 0],
])('the garbage collector rechecks an object that %s just before its deletion', async (_, change, left) => {
  const key = { namespace: 'default', name: 'child' };
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name: 'gone', uid: 'gone' }];
  seed(resources.secrets, { metadata: { ...key, ownerReferences } });
  h.client.intercept = ({ verb }) => {
    if (verb !== 'delete') return;
    h.client.intercept = undefined;
    h.client.change(resources.secrets, key, ({ metadata }) => void Object.assign(metadata!, change));
  };
  void new GarbageCollector(h.context, [{ ...resources.secrets, kind: 'Secret', namespaced: true }]).run();
  await h.client.idle();
  clock.advance(5_000);
  await h.client.idle();
  expect([h.client.intercept, h.client.all(resources.secrets).length]).toEqual([undefined, left]);
});

it('pod GC keeps a new pod with the same name as a pod on a deleted node', async () => {
  seed(resources.nodes, nodeOf('a'));
  seed(resources.pods, podOf({ name: 'db-0', node: 'deleted' }));
  await freezeCache(h, resources.pods);
  const pod = podOf({ name: 'db-0', node: 'a' });
  const next = seed(resources.pods, { ...pod, metadata: { ...pod.metadata, uid: 'next' } });
  void podGcController(h.context).run();
  await h.client.idle();
  expect(h.client.all(resources.pods)).toEqual([next]);
});
