import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Node, Pod, Service } from '../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { startBareMetalCloud } from '../cloud/index.ts';
import { ServiceController } from '../cloud/service-controller.ts';
import { CertificatesController } from '../controllers/certificates/controller.ts';
import { ClusterRoleAggregationController } from '../controllers/cluster-role-aggregation/controller.ts';
import { CustomResourceDefinitionController } from '../controllers/custom-resource-definitions/controller.ts';
import { DeploymentController } from '../controllers/deployment/controller.ts';
import { DisruptionController } from '../controllers/disruption/controller.ts';
import { EndpointsController } from '../controllers/endpoints/controller.ts';
import { EndpointSliceMirroringController } from '../controllers/endpoints/mirror-controller.ts';
import { EventTtlController } from '../controllers/event-ttl/controller.ts';
import { NamespaceController } from '../controllers/namespace/controller.ts';
import { NodeIpamController } from '../controllers/node-ipam/controller.ts';
import { NodeLifecycleController } from '../controllers/node-lifecycle/controller.ts';
import { PodGcController } from '../controllers/pod-gc/controller.ts';
import { PolicyStatusController } from '../controllers/policy-status/controller.ts';
import { ReplicaSetController } from '../controllers/replicaset/controller.ts';
import { replicaSetKind } from '../controllers/replicaset/kinds.ts';
import { ResourceQuotaController } from '../controllers/resource-quota/controller.ts';
import { ServiceAccountController } from '../controllers/service-account/controller.ts';
import { ServiceCidrController } from '../controllers/service-cidr/controller.ts';
import type { ControllerContext } from '../controllers/shared/context.ts';
import { StorageProtectionController } from '../controllers/storage-protection/controller.ts';
import { type Harness, harness, ManualClock } from '../controllers/testing/harness.ts';
import { deploymentOf, nodeOf, podOf, replicaSetOf } from '../controllers/testing/objects.ts';
import { TokenSecretsController } from '../controllers/token-secrets/controller.ts';

let clock: ManualClock;
let h: Harness;
/** The released context, which has no `clientOf`. */
let context: ControllerContext;
beforeEach(() => {
  clock = new ManualClock();
  h = harness(clock);
  const { clientOf: _, ...released } = h.context;
  context = released;
});
afterEach(() => h.stop());

const inDefault = (name: string) => ({ namespace: 'default', name });

test('every controller class runs without clientOf, and stops with its signal', async () => {
  h.client.seed(resources.namespaces, { metadata: { name: 'default' }, status: { phase: 'Active' } });
  h.client.seed(resources.deployments, deploymentOf('web', 2));
  const running = [
    new CertificatesController(context, undefined),
    new ClusterRoleAggregationController(context),
    new CustomResourceDefinitionController(context),
    new DeploymentController(context),
    new DisruptionController(context),
    new EndpointsController(context),
    new EndpointSliceMirroringController(context),
    new EventTtlController(context),
    new NamespaceController(context, { contents: [], watched: [] }),
    new NodeIpamController(context, { podCidr: '10.8.0.0/16', nodeCidrMaskSize: 24 }),
    new NodeLifecycleController(context, { lastSeen: async (nodes) => nodes.map(() => 0) }),
    new PodGcController(context),
    new PolicyStatusController(context),
    new ReplicaSetController(context, replicaSetKind),
    new ResourceQuotaController(context, []),
    new ServiceAccountController(context, { caPem: 'the CA' }),
    new ServiceCidrController(context),
    new StorageProtectionController(context),
    new TokenSecretsController(context, { caPem: 'the CA', issueToken: async () => 'token' }),
  ].map((controller) => controller.run());
  await expect.poll(() => h.client.all(resources.pods).length).toBe(2);
  await expect.poll(() => h.client.find(resources.serviceAccounts, inDefault('default'))).toBeDefined();
  h.stop();
  await Promise.all(running);
});

test('reconcile handles only the named object, and concurrent calls create no pod twice', async () => {
  h.client.seed(resources.replicaSets, replicaSetOf('web', 3));
  h.client.seed(resources.replicaSets, replicaSetOf('other', 5));
  const controller = new ReplicaSetController(context, replicaSetKind);
  await Promise.all([controller.reconcile('default/web'), controller.reconcile('default/web')]);
  expect(h.client.all(resources.pods)).toHaveLength(3);
});

test('reconcile waits for the caches, so it keeps a deleted claim that a pod uses', async () => {
  const claims = resources.persistentVolumeClaims;
  const deleted = { deletionTimestamp: '1970-01-01T00:00:00Z', finalizers: ['kubernetes.io/pvc-protection'] };
  for (const name of ['used', 'unused']) h.client.seed(claims, { metadata: { ...inDefault(name), ...deleted } });
  const pod = podOf({ node: 'a' });
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'used' } }];
  h.client.seed<Pod>(resources.pods, { ...pod, spec: { ...pod.spec!, volumes } });
  const controller = new StorageProtectionController(context);
  await controller.reconcile('claim default/used');
  await controller.reconcile('claim default/unused');
  expect(h.client.all(claims).map(({ metadata }) => metadata?.name)).toEqual(['used']);
  await expect(controller.reconcile('disk x')).rejects.toThrow('no loop for such objects');
});

test('reconcile gives a node no range that another node has', async () => {
  h.client.seed(resources.nodes, { ...nodeOf('a'), spec: { podCIDR: '10.8.0.0/24', podCIDRs: ['10.8.0.0/24'] } });
  h.client.seed(resources.nodes, nodeOf('b'));
  await new NodeIpamController(context, { podCidr: '10.8.0.0/16', nodeCidrMaskSize: 24 }).reconcile('b');
  expect(h.client.find<Node>(resources.nodes, { name: 'b' })?.spec?.podCIDR).toBe('10.8.1.0/24');
});

test('observe polls the heartbeats of all nodes', async () => {
  h.client.seed(resources.nodes, nodeOf('a'));
  const asked: string[][] = [];
  const lastSeen = async (nodes: string[]) => {
    asked.push(nodes);
    return nodes.map(() => 0);
  };
  const controller = new NodeLifecycleController(context, { lastSeen });
  await controller.observe();
  await h.client.idle(5);
  asked.length = 0;
  await controller.observe();
  expect(asked).toEqual([['a']]);
});

test('sweep deletes only expired Events', async () => {
  const record = (name: string) => {
    const time = new Date(clock.nowMs()).toISOString();
    const event = { metadata: { ...inDefault(name), creationTimestamp: time }, lastTimestamp: time };
    h.client.seed<TypedObject>(resources.events, event);
  };
  record('old');
  clock.advance(2 * 3_600_000);
  record('new');
  await new EventTtlController(context).sweep();
  expect(h.client.all(resources.events).map(({ metadata }) => metadata?.name)).toEqual(['new']);
});

function seedLoadBalancer(): () => string | undefined {
  h.client.seed(resources.nodes, nodeOf('a'));
  const spec = { type: 'LoadBalancer', ipFamilies: ['IPv4'], ports: [{ port: 80, protocol: 'TCP' }] };
  h.client.seed<Service>(resources.services, { metadata: inDefault('web'), spec });
  return () => h.client.find<Service>(resources.services, inDefault('web'))?.status?.loadBalancer?.ingress?.[0]?.ip;
}

test("ServiceController writes the provider's address to the Service", async () => {
  const address = seedLoadBalancer();
  const loadBalancers = { ensure: async () => ({ ingress: [{ ip: '192.0.2.7' }] }), release: async () => undefined };
  const provider = { name: 'test', loadBalancerClass: 'example.com/test', loadBalancers };
  const controller = new ServiceController({ ...context, provider, events: { record: () => undefined } });
  await controller.reconcile('default/web');
  expect(address()).toBe('192.0.2.7');
  expect([controller.services.list().length, controller.nodes.list().length]).toEqual([1, 1]);
});

test('startBareMetalCloud assigns an address from its pool', async () => {
  const address = seedLoadBalancer();
  startBareMetalCloud({ client: h.client, signal: context.signal, term: 1 }, { ...context, pools: ['192.0.2.9/32'] });
  await expect.poll(address).toBe('192.0.2.9');
});
