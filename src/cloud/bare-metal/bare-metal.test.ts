/** Tests the bare-metal provider together with the load balancer controller. */
import { expect, it } from 'vitest';
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { harness } from '../../controllers/testing/harness.ts';
import { loadBalancerController } from '../load-balancers/controller.ts';
import { parsePool } from './pools.ts';
import { createBareMetalProvider, holderAnnotation } from './provider.ts';

it("assigns a Service's address to a node, moves it when that node is silent or NotReady, and removes it when the Service becomes ClusterIP", async () => {
  const { client, context, stop } = harness();
  const silent = new Set<string>();
  const provider = createBareMetalProvider({ pools: [parsePool('192.0.2.1-192.0.2.9')], silent: () => silent });
  const controller = loadBalancerController(context, { provider, balancers: provider.loadBalancers });
  for (const name of ['a', 'b'])
    client.seed<Node>(resources.nodes, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name },
      status: { conditions: [{ type: 'Ready', status: 'True' }] },
    });
  void controller.run();
  const key = { namespace: 'default', name: 's' };
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }] };
  await client.create<Service>(resources.services, { apiVersion: 'v1', kind: 'Service', metadata: key, spec });
  const service = () => client.find<Service>(resources.services, key)!;
  const holder = () => service().metadata?.annotations?.[holderAnnotation];
  const addresses = () => (service().status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip);

  await client.until(() => addresses().length > 0);
  const first = holder()!;
  expect([['a', 'b'].includes(first), addresses()]).toEqual([true, ['192.0.2.1']]);
  expect(service().metadata?.finalizers ?? []).toEqual([]);
  silent.add(first);
  controller.wake();
  await client.until(() => holder() !== first);
  const second = holder()!;
  silent.clear();
  client.change<Node>(resources.nodes, { name: second }, ({ status }) => {
    status!.conditions = [{ type: 'Ready', status: 'False' }];
  });
  await client.until(() => holder() === first);
  expect(addresses()).toEqual(['192.0.2.1']);
  client.change<Service>(resources.services, key, (changed) => {
    changed.spec!.type = 'ClusterIP';
  });
  await client.until(() => holder() === undefined && addresses().length === 0);
  stop();
});
