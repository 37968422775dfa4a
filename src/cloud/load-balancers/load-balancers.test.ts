import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Event, Node, Service } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { type Harness, harness, ManualClock } from '../../controllers/testing/harness.ts';
import { CloudError, type LoadBalancers } from '../provider.ts';
import { loadBalancerController } from './controller.ts';
import { type Claim, cleanupFinalizer, planBalancer } from './plan.ts';

const key = { namespace: 'default', name: 's' };
const calls: string[] = [];
let answer: LoadBalancers['ensure'];
let its: Harness;
let clock: ManualClock;
/** How long the controller assumes that a request of the previous leader may still take effect. */
const lateMs = 20_000;

const service = () => its.client.find<Service>(resources.services, key);
const create = (spec = {}) =>
  its.client.create<Service>(resources.services, {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: key,
    spec: { type: 'LoadBalancer', ports: [{ port: 80 }], ...spec },
  });
const shown = () => service()?.status?.loadBalancer?.ingress?.map(({ ip }) => ip);

beforeEach(() => {
  calls.length = 0;
  answer = async () => ({ ingress: [{ ip: '192.0.2.1' }] });
  clock = new ManualClock();
  its = harness(clock);
  const balancers: LoadBalancers = {
    holdsServices: true,
    async ensure(...question) {
      calls.push('ensure');
      return answer(...question);
    },
    async release(_, released) {
      calls.push(`release ${released?.metadata?.uid}`);
    },
  };
  const provider = { name: 'c', loadBalancerClass: 'example.com/c' };
  void loadBalancerController(its.context, { provider, balancers }).run();
  clock.advance(lateMs);
});
afterEach(() => its.stop());

describe('an external load balancer', () => {
  it('is created once, adds a finalizer to its Service, and is released before the Service is deleted', async () => {
    const { metadata } = await create();
    await its.client.until(() => shown()?.[0] === '192.0.2.1');
    expect(service()?.metadata?.finalizers).toEqual([cleanupFinalizer]);
    await its.client.idle();
    expect(calls).toEqual(['ensure']);
    await its.client.delete(resources.services, key);
    await its.client.until(() => service() === undefined);
    expect(calls).toEqual(['ensure', `release ${metadata!.uid}`]);
  });

  it('is released again once a failed call can no longer take effect, before the Service is deleted', async () => {
    answer = async () => {
      throw new CloudError('no answer', { isPassing: true });
    };
    const { metadata } = await create();
    await its.client.until(() => service()?.metadata?.finalizers !== undefined);
    await its.client.idle();
    await its.client.delete(resources.services, key);
    await its.client.idle();
    const released = `release ${metadata!.uid}`;
    expect([calls.at(-1), service() !== undefined]).toEqual([released, true]);
    calls.length = 0;
    clock.advance(lateMs);
    await its.client.until(() => service() === undefined);
    expect(calls).toEqual([released]);
  });

  it('is released when the Service changes to another type', async () => {
    await create();
    await its.client.until(() => shown() !== undefined);
    its.client.change<Service>(resources.services, key, ({ spec }) => {
      spec!.type = 'ClusterIP';
    });
    await its.client.until(() => service()?.metadata?.finalizers?.length === 0 && shown() === undefined);
    expect(calls).toEqual(['ensure', `release ${service()!.metadata!.uid}`]);
  });

  it("is updated when the Service changes or a node is added, but not when a node's readiness changes", async () => {
    await create();
    await its.client.until(() => shown() !== undefined);
    const node: Node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } };
    await its.client.create(resources.nodes, node);
    await its.client.idle();
    expect(calls.length).toBe(2);
    its.client.change<Node>(resources.nodes, { name: 'n' }, (changed) => {
      changed.status = { conditions: [{ type: 'Ready', status: 'False' }] };
    });
    await its.client.idle();
    expect(calls.length).toBe(2);
    its.client.change<Service>(resources.services, key, ({ spec }) => {
      spec!.ports![0]!.port = 81;
    });
    await its.client.idle();
    expect(calls.length).toBe(3);
  });

  it("is not created for another provider's loadBalancerClass", async () => {
    await create({ loadBalancerClass: 'example.com/other' });
    await its.client.idle();
    expect(calls).toEqual([]);
  });

  it("reports the cloud's error message in an event", async () => {
    answer = async () => {
      throw new CloudError('the quota is used up');
    };
    await create();
    const told = () => its.client.all<Event>(resources.events).map(({ message }) => message);
    await its.client.until(() => told().includes('Error syncing load balancer: the quota is used up'));
  });
});

describe('planBalancer', () => {
  const claim: Claim = {
    loadBalancerClass: 'c',
    takes: ({ metadata }) => metadata?.name !== 'held',
    holdsServices: true,
  };
  const plan = (spec: Service['spec'], metadata: Service['metadata'] = {}, others: Partial<Claim> = {}) =>
    planBalancer({ metadata, spec: { type: 'LoadBalancer', ...spec } }, { ...claim, ...others });

  it('selects Services by class, and lets the provider decide for Services without a class', () => {
    expect([plan({ loadBalancerClass: 'c' }), plan({ loadBalancerClass: 'd' })]).toEqual(['ensure', 'nothing']);
    expect([plan({}), plan({}, { name: 'held' })]).toEqual(['ensure', 'nothing']);
  });

  it("releases a load balancer that may be its own, but not one of another provider's class", () => {
    const finalizers = [cleanupFinalizer];
    expect(plan({ type: 'ClusterIP' }, { finalizers })).toBe('release');
    expect(plan({ type: 'ClusterIP' })).toBe('nothing');
    expect(plan({ loadBalancerClass: 'd' }, { finalizers, deletionTimestamp: '2026-01-01T00:00:00Z' })).toBe('nothing');
    expect(plan({ type: 'ClusterIP' }, {}, { holdsServices: false })).toBe('release');
  });
});
