/**
 * Estimates the CPU time that a Deployment costs the leader's API thread: until all replicas are available, for a
 * rolling update, and for the deletion.
 *
 *   ./trimast bench deployment-cost [REPLICAS] [NODES]     default 1000 and 100
 *
 * The API, a single-member store, the controllers, the scheduler and the dispatcher's side of each agent all run in
 * this process, and the result is the CPU time of the whole process. The agents are simulated like hollow nodes. There
 * are no sockets or other masters, so other load on the machine has little effect. Use `node --cpu-prof` for a
 * breakdown.
 */
import type { Deployment } from '../src/api/generated/types/apps-v1.ts';
import type { Node, Pod, PodStatus } from '../src/api/generated/types/core-v1.ts';
import type { ObjectMeta } from '../src/api/generated/types/meta-v1.ts';
import { resources } from '../src/api/types.ts';
import { createLocalClient } from '../src/apiserver/local-client.ts';
import { createTestApi, nodeUser } from '../src/apiserver/testing/test-api.ts';
import { countedClient } from '../src/client/counted-client.ts';
import { InformerSet } from '../src/client/informer-set.ts';
import { headSuffices, keptParts, startControllers } from '../src/controllers/index.ts';
import { AssignmentSource } from '../src/dispatcher/assignment-source.ts';
import { NetworkSource } from '../src/dispatcher/network/network-source.ts';
import { NodeStatusKeeper } from '../src/dispatcher/node-status-keeper.ts';
import { StatusWriter } from '../src/dispatcher/status-writer.ts';
import { StatusUpdate_Kind as Kind, type StatusUpdate } from '../src/gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { Debounce } from '../src/lib/async/debounce.ts';
import { systemClock as clock } from '../src/lib/clock.ts';
import { silentLogger as logger } from '../src/lib/logger.ts';
import { EventRecorder } from '../src/node-agent/event-recorder.ts';
import type { WantedPod } from '../src/node-agent/pod/types.ts';
import { startScheduler } from '../src/scheduler/scheduler.ts';
import { controllerUser, systemUser } from '../src/server/parts/api.ts';
import { deployments, namespace, plainDeployment, rolled } from './node/plain-deployment.ts';

const [replicas = 1_000, nodeCount = 100] = process.argv.slice(2).map(Number);
const name = 'web';
/** Roughly the start and stop times of a pod in the hollow runtime. */
const startMs = 200;
const stopMs = 50;
/** The simulated agents send their Kubernetes events in batches, after a quiet period or a maximum delay. */
const eventDelayMs = 500;
const maxEventDelayMs = 5_000;
const pollMs = 10;
const fromMemory = { resourceVersion: '0' } as const;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const abort = new AbortController();
const { signal } = abort;
const { api, client, find } = await createTestApi({ policy: true });
const clientFor = (user: ReturnType<typeof systemUser>, fenceTerm?: number) =>
  createLocalClient(api, { user, fenceTerm });

/** Simulates one agent, as the master's dispatcher sees it. */
class PlayedNode {
  readonly #name: string;
  readonly #writer: StatusWriter;
  readonly #events: EventRecorder;
  readonly #lull: Debounce;
  readonly #known = new Map<string, 'starting' | 'running' | 'stopping'>();
  #updates: StatusUpdate[] = [];
  #later: StatusUpdate[] = [];
  #sending = false;

  constructor(name: string, source: AssignmentSource) {
    this.#name = name;
    const writing = { client: clientFor(nodeUser(name)), source, nodeName: name, clock, logger, signal };
    const nodeStatus = new NodeStatusKeeper({ ...writing, isHeard: () => true });
    this.#writer = new StatusWriter({ ...writing, nodeStatus });
    this.#events = new EventRecorder(name, (event) => {
      this.#later.push(update(Kind.EVENT, event.metadata ?? {}, event));
      this.#lull.await();
    });
    const onLull = () => {
      this.#updates.push(...this.#later.splice(0));
      void this.#send();
    };
    this.#lull = new Debounce({ clock, quietMs: eventDelayMs, mostMs: maxEventDelayMs, onLull });
    source.subscribe(name, (item) => {
      const bytes = item.startsWith('pods/') ? source.resolve(name, item) : undefined;
      if (bytes) this.#see(JSON.parse(Buffer.from(bytes).toString()));
    });
  }

  #see(pod: Pod): void {
    const { uid = '', deletionTimestamp } = pod.metadata!;
    const state = this.#known.get(uid);
    if (deletionTimestamp && state !== 'stopping') {
      this.#known.set(uid, 'stopping');
      this.#tell(pod, 'Killing', 'Stopping container main');
      setTimeout(() => {
        this.#known.delete(uid);
        this.#report(update(Kind.POD_GONE, pod.metadata!));
      }, stopMs);
    } else if (!state && !deletionTimestamp) {
      this.#known.set(uid, 'starting');
      setTimeout(() => {
        if (this.#known.get(uid) !== 'starting') return;
        this.#known.set(uid, 'running');
        this.#tell(pod, 'Pulled', 'Container image "busybox" already present on machine');
        this.#tell(pod, 'Created', 'Created container: main');
        this.#tell(pod, 'Started', 'Started container main');
        this.#report(update(Kind.POD_STATUS, pod.metadata!, runningStatus(pod)));
      }, startMs);
    }
  }

  #tell(pod: Pod, reason: string, message: string): void {
    this.#events.podEvent(pod as unknown as WantedPod, 'Normal', reason, message, Date.now(), 'main');
  }

  #report(one: StatusUpdate): void {
    this.#updates.push(one);
    this.#lull.disturb();
    void this.#send();
  }

  async #send(): Promise<void> {
    if (this.#sending) return;
    this.#sending = true;
    await new Promise(setImmediate);
    while (this.#updates.length > 0) {
      const updates = this.#updates.splice(0);
      const refusals = await this.#writer.write({ sequence: 1n, updates } as never);
      for (const { reason, message } of refusals) console.log(`${this.#name}: ${reason}: ${message}`);
    }
    this.#sending = false;
  }
}

function update(kind: Kind, { namespace = '', name = '', uid = '' }: ObjectMeta, object: object = {}): StatusUpdate {
  const told = { kind, namespace, name, uid, object: Buffer.from(JSON.stringify(object)) };
  return told as Partial<StatusUpdate> as StatusUpdate;
}

function runningStatus({ metadata, spec }: Pod): PodStatus {
  const now = `${new Date().toISOString().slice(0, 19)}Z`;
  const types = ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady', 'PodScheduled'];
  const { name: container, image = '' } = spec!.containers[0]!;
  return {
    phase: 'Running',
    observedGeneration: metadata!.generation,
    conditions: types.map((type) => ({ type, status: 'True', lastTransitionTime: now, observedGeneration: 1 })),
    hostIP: '10.0.0.1',
    hostIPs: [{ ip: '10.0.0.1' }],
    podIP: '10.244.0.2',
    podIPs: [{ ip: '10.244.0.2' }],
    startTime: now,
    qosClass: 'Burstable',
    containerStatuses: [
      {
        name: container,
        image,
        imageID: image,
        containerID: `hollow://${metadata!.uid}${metadata!.uid}`,
        ready: true,
        started: true,
        restartCount: 0,
        state: { running: { startedAt: now } },
        resources: { requests: { cpu: '10m', memory: '16Mi' } },
      },
    ],
  } as PodStatus;
}

async function makeNode(nodeName: string): Promise<void> {
  const amounts = { cpu: '4', memory: '32Gi', pods: '110' };
  const metadata = { name: nodeName };
  const made = await client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata });
  const now = `${new Date().toISOString().slice(0, 19)}Z`;
  const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: now, lastTransitionTime: now }];
  const status = { allocatable: amounts, capacity: amounts, conditions };
  await client.update<Node>(resources.nodes, { ...made, status }, 'status');
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const from = { ms: performance.now(), cpu: process.cpuUsage(), revision: await revision() };
  while (!(await holds())) await sleep(pollMs);
  const wallMs = performance.now() - from.ms;
  // Wait for the events, which are written last.
  await sleep(6 * eventDelayMs);
  const { user, system } = process.cpuUsage(from.cpu);
  const writes = (await revision()) - from.revision;
  const cpuS = ((user + system) / 1e6).toFixed(2);
  console.log(`${what}: ${Math.round(wallMs)} ms, ${cpuS} s of processor time, ${writes} writes`);
}

async function revision(): Promise<number> {
  return Number((await client.list(resources.nodes, { limit: 1 })).resourceVersion);
}

async function isSettled(): Promise<boolean> {
  const { metadata, status = {} } = await client.get<Deployment>(deployments, { namespace, name }, fromMemory);
  const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
  return (status.observedGeneration ?? 0) >= metadata!.generation! && counts.every((count) => count === replicas);
}

const nodes = Array.from({ length: nodeCount }, (_, index) => `node-${index}`);
await Promise.all(nodes.map(makeNode));
const system = clientFor(systemUser('system:trimast'));
const source = new AssignmentSource({ client: system, find, clock, logger, signal });
source.start();
new NetworkSource({ client: system, clock, logger, signal }).start();
for (const node of nodes) new PlayedNode(node, source);

const leaderClient = (user: string) => countedClient(clientFor(systemUser(user), 1), 'localhost');
const context = {
  client: leaderClient('system:trimast:leader'),
  clientOf: (controller: string) => countedClient(clientFor(controllerUser(controller), 1), 'localhost'),
  term: 1,
  signal,
};
const known = { '/v1/pods': () => source.pods() };
const informers = new InformerSet({ client: context.client, signal, logger, keep: keptParts, headSuffices, known });
void startScheduler(context, { informers }, logger);
await startControllers(
  context,
  {
    nodeLifecycle: { lastSeen: async (names: readonly string[]) => names.map(() => 0) },
    network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
    caPem: 'PEM',
    informers,
  },
  logger,
);
await sleep(2_000);

await client.create(deployments, plainDeployment(name, replicas));
await until(`${replicas} replicas on ${nodeCount} nodes`, isSettled);
await client.patch(deployments, { namespace, name }, 'merge', rolled);
await until('rolling update', isSettled);
await client.delete(deployments, { namespace, name }, { propagationPolicy: 'Background' });
await until('deletion', async () => {
  const { items } = await client.list(resources.pods, { namespace, limit: 1, ...fromMemory });
  return items.length === 0;
});
abort.abort();
process.exit(0);
