/**
 * Runs the cloud controllers between a fake API and a {@link SimulatedCloud}, from one seed. Machines are created,
 * stopped, started and deleted, and agents go silent. Services are created, deleted and given another type, and leaders
 * are deposed at random. Then the faults stop, and the API and the cloud must converge.
 */
import type { Node, Service, Taint } from '../../src/api/generated/types/core-v1.ts';
import { uninitializedTaint } from '../../src/api/kinds/node/of-cloud.ts';
import { ApiError } from '../../src/api/status.ts';
import { resources } from '../../src/api/types.ts';
import { InformerSet } from '../../src/client/informer-set.ts';
import { FakeApiClient } from '../../src/client/testing/fake-api-client.ts';
import { startProvider } from '../../src/cloud/index.ts';
import { shutdownTaint } from '../../src/cloud/node-lifecycle/plan.ts';
import { ManualClock } from '../../src/lib/clock.ts';
import { silentLogger } from '../../src/lib/logger.ts';
import { Prng } from '../../src/lib/prng.ts';
import { SimulatedCloud } from './simulated-cloud.ts';

const acts = 40;
const stepMs = 1_000;
/** The time allowed for convergence after the last fault. */
const settleMs = 15 * 60_000;
const podCidr = '10.244.0.0/16';
const limits = { callsPerSecond: 20, timeoutMs: 20_000 };

export interface CloudRun {
  readonly seed: number;
  /** The violations found. Empty if the run passed. */
  readonly findings: readonly string[];
  readonly removedNodes: number;
  readonly removedBalancers: number;
  readonly faults: number;
}

export async function runCloud(seed: number): Promise<CloudRun> {
  const random = new Prng(seed);
  const clock = new ManualClock();
  const client = new FakeApiClient(clock);
  const cloud = new SimulatedCloud(clock, random);
  const findings: string[] = [];
  const served = new Set<string>();
  let removedNodes = 0;
  let made = 0;

  client.intercept = ({ verb, resource, name = '' }) => {
    if (verb !== 'delete' || resource.resource !== 'nodes') return;
    removedNodes++;
    if (cloud.exists(name)) findings.push(`Node ${name} is removed, and its machine exists`);
  };

  /**
   * Starts the cloud controllers as a new leader. After the returned AbortController is aborted, that leader's patches
   * and deletes are rejected.
   */
  const lead = (): AbortController => {
    const end = new AbortController();
    const { signal } = end;
    const fenced = new Proxy(client, {
      get(target, verb) {
        const method = Reflect.get(target, verb) as (...args: unknown[]) => unknown;
        if (verb !== 'patch' && verb !== 'delete') return typeof method === 'function' ? method.bind(target) : method;
        return async (...args: unknown[]) => {
          if (signal.aborted) throw new ApiError('Conflict', 'deposed');
          return method.apply(target, args);
        };
      },
    });
    const informers = new InformerSet({ client: fenced, signal, logger: silentLogger, clock });
    const its = { informers, clock, logger: silentLogger, podCidr, remote: { ...limits, address: '', tls: noTls } };
    startProvider({ client: fenced, term: 1, signal }, its, cloud);
    return end;
  };

  const nodes = () => client.all<Node>(resources.nodes);
  const services = () => client.all<Service>(resources.services);
  const hear = (name: string, ready: 'True' | 'Unknown') =>
    client.change<Node>(resources.nodes, { name }, (node) => {
      node.status = { ...node.status, conditions: [{ type: 'Ready', status: ready }] };
    });

  const join = (ready: 'True' | 'Unknown' = 'True') => {
    const number = made++;
    const { name, addresses } = cloud.make(`n${number}`);
    client.seed<Node>(resources.nodes, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name },
      spec: { taints: [uninitializedTaint], podCIDRs: [`10.244.${number}.0/24`] },
      status: { addresses: [...addresses], conditions: [{ type: 'Ready', status: ready }] },
    } as Node);
  };
  const befallNode = ({ metadata }: Node) => {
    const name = metadata!.name!;
    const machine = cloud.machineOf.get(name)!;
    if (machine.goneMs !== undefined) return;
    const fate = random.integer(0, 3);
    // 0 turns the machine off, 1 deletes it, and 2 leaves it as it is. In these three cases its agent goes silent. 3
    // turns the machine on and makes its Node ready.
    if (fate === 0) machine.isOff = true;
    if (fate === 1) machine.goneMs = clock.monotonicMs();
    if (fate === 3) machine.isOff = false;
    hear(name, fate === 3 ? 'True' : 'Unknown');
  };
  const serve = async () => {
    const name = `s${made++}`;
    const spec = { type: 'LoadBalancer', ports: [{ port: 80, nodePort: 30_080 }] };
    const metadata = { namespace: 'default', name };
    await client.create<Service>(resources.services, { apiVersion: 'v1', kind: 'Service', metadata, spec });
  };
  const befallService = async ({ metadata }: Service) => {
    const key = { namespace: 'default', name: metadata!.name! };
    if (random.chance(0.5)) return client.delete(resources.services, key);
    const type = random.chance(0.5) ? 'ClusterIP' : 'LoadBalancer';
    client.change<Service>(resources.services, key, ({ spec }) => {
      spec!.type = type;
    });
  };
  const happens = async () => {
    cloud.isBlind = random.chance(cloud.isBlind ? 0.8 : 0.1);
    const what = random.integer(0, 9);
    if (what < 2) join(random.chance(0.3) ? 'Unknown' : 'True');
    // Favors the newest machine, because the cloud's data about it is most often stale.
    else if (what < 5 && nodes().length > 0) befallNode(random.chance(0.4) ? nodes().at(-1)! : random.pick(nodes()));
    else if (what < 7) await serve();
    else if (services().length > 0) await befallService(random.pick(services()));
  };

  const pass = async (forMs: number) => {
    clock.advance(forMs);
    await client.idle(3);
    for (const uid of cloud.balancerOf.keys()) served.add(uid);
  };

  let leader = lead();
  for (let act = 0; act < acts; act++) {
    await happens();
    for (let step = random.integer(1, 12); step > 0; step--) await pass(random.integer(1, 2 * stepMs));
    if (!random.chance(0.1)) continue;
    leader.abort();
    leader = lead();
  }
  cloud.calm();
  // Adds a ready node, because the controller treats no machine as deleted while no node is ready.
  join();
  for (let leftMs = settleMs; leftMs > 0 && differences().length > 0; leftMs -= 5 * stepMs) await pass(5 * stepMs);
  findings.push(...differences());
  leader.abort();
  const faults = [...cloud.faults.values()].reduce((sum, count) => sum + count, 0);
  return { seed, findings, removedNodes, removedBalancers: served.size - cloud.balancerOf.size, faults };

  /** Lists the differences between the API objects and the cloud's real state. */
  function differences(): string[] {
    const wrong: string[] = [];
    const has = ({ spec }: Node, taint: Taint) => spec?.taints?.some(({ key }) => key === taint.key) ?? false;
    for (const node of nodes()) {
      const name = node.metadata!.name!;
      const machine = cloud.machineOf.get(name)!;
      const isReady = node.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
      if (machine.goneMs !== undefined) wrong.push(`Node ${name} is there, and its machine is not`);
      else if (has(node, uninitializedTaint)) wrong.push(`Node ${name} is not taken into use`);
      else if (node.spec?.providerID !== machine.providerId) wrong.push(`Node ${name} has the id of another machine`);
      else if (has(node, shutdownTaint) !== (machine.isOff && !isReady) && (isReady || machine.isOff))
        wrong.push(`Node ${name} says wrongly whether its machine is off`);
    }
    const routes = [...cloud.routeTo.values()].map(({ node, cidr }) => `${node} ${cidr}`).sort();
    const ranges = nodes().flatMap(({ metadata, spec }) => spec!.podCIDRs!.map((cidr) => `${metadata!.name} ${cidr}`));
    if (routes.join() !== ranges.sort().join()) wrong.push(`routes are ${routes}, nodes want ${ranges}`);
    const wanting = services().filter(({ spec }) => spec?.type === 'LoadBalancer');
    for (const { metadata, status } of services()) {
      const { uid, name, deletionTimestamp } = metadata!;
      const ip = status?.loadBalancer?.ingress?.[0]?.ip;
      if (deletionTimestamp) wrong.push(`Service ${name} cannot go`);
      else if (ip !== cloud.balancerOf.get(uid!)?.ip) wrong.push(`Service ${name} shows ${ip}`);
    }
    const uids = new Set(wanting.map(({ metadata }) => metadata!.uid!));
    for (const uid of uids) if (!cloud.balancerOf.get(uid)?.isWhole) wrong.push(`Service ${uid} has no load balancer`);
    for (const uid of cloud.balancerOf.keys()) if (!uids.has(uid)) wrong.push(`a load balancer of ${uid} is left over`);
    return wrong;
  }
}

const noTls = { caFile: '', certFile: '', keyFile: '' };
