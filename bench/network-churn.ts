/**
 * Tests the pod network under churn: `./trimast bench network-churn [PODS] [MINUTES]` (default 1000 and 10). Needs
 * root.
 *
 * The pods are real containers with addresses, DNS names, Services, a NetworkPolicy and some host ports. Meanwhile the
 * leader and the agents are killed in turn, and connections through ClusterIPs and node ports must keep working. The
 * exit code is 1 if a connection breaks, not all pods run and disappear in time, or a deleted pod leaves network state,
 * a DNS name or an endpoint behind.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Cluster } from '../e2e/support/cluster.ts';
import { type NodeProgram, startNodeProgram } from '../e2e/support/node-program.ts';
import { leftBehind, type NodeState, readNodeState } from '../e2e/support/node-state.ts';
import type { ConnectionReport } from '../e2e/support/steady-connection.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Node, Pod, Service } from '../src/api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../src/api/generated/types/discovery-v1.ts';
import { ApiError } from '../src/api/status.ts';
import { resources } from '../src/api/types.ts';

const total = Number(process.argv[2] ?? 1_000);
const minutes = Number(process.argv[3] ?? 10);
/** The maximum number of pods that are being created, running or being deleted at the same time. */
const concurrency = 24;
const livesMs = 1_000;
const killPauseMs = 60_000;
/** A machine that cannot keep up may exceed the requested duration by this factor. */
const slack = 1.2;
const patienceMs = 120_000;
const workers = ['worker-1', 'worker-2'];
const run = promisify(execFile);
/** The common prefix of all pod addresses, such as `10.139.`. */
let podPrefix = '';
const isPod = (address: string) => address.startsWith(podPrefix);

const fixed = `
apiVersion: v1
kind: Service
metadata: { name: peers }
spec: { clusterIP: None, selector: { app: churn }, ports: [{ name: http, port: 8080 }] }
---
apiVersion: v1
kind: Service
metadata: { name: churn }
spec:
  type: NodePort
  selector: { app: churn }
  ports: [{ name: http, port: 80, targetPort: 8080 }, { name: log, port: 514, targetPort: 514, protocol: UDP }]
---
apiVersion: v1
kind: Service
metadata: { name: echo }
spec: { type: NodePort, selector: { app: echo }, ports: [{ port: 9000 }] }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: churn }
spec:
  podSelector: { matchLabels: { app: churn } }
  ingress: [{ from: [{ podSelector: { matchLabels: { app: churn } } }], ports: [{ port: 8080 }] }]
`;
const steadyPod = (name: string, node: string, app: string, command: string) => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: ${app} } }
spec:
  nodeName: ${node}
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  containers: [{ name: main, image: trimast.local/busybox, command: [sh, -c, '${command}'] }]
`;

const churnPod = (number: number): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: `churn-${number}`, namespace: 'default', labels: { app: 'churn' } },
  spec: {
    hostname: `churn-${number}`,
    subdomain: 'peers',
    terminationGracePeriodSeconds: 0,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: ['sleep', 'infinity'],
        ports: [{ containerPort: 8080, ...(number % 10 === 0 && { hostPort: 20_000 + number }) }],
      },
    ],
  },
});

const cluster = new Cluster();
let failed = false;
const say = (text: string, isFailure = false) => {
  failed ||= isFailure;
  console.log(`${isFailure ? 'FAILED ' : ''}${text}`);
};

function namespaceOf(worker: string): string {
  const { members } = JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')) as {
    members: { name: string; namespace?: string }[];
  };
  return members.find(({ name }) => name === worker)!.namespace!;
}
const inNode = (worker: string, ...command: string[]) => ['netns', 'exec', namespaceOf(worker), ...command];
const stateOf = (worker: string): Promise<NodeState> =>
  readNodeState(namespaceOf(worker), join(cluster.dir, 'data', worker, 'ipam'), isPod);

/**
 * Creates and deletes the churn pods, and tracks them all with one watch. It lists the pods again whenever that watch
 * closes.
 */
class Lives {
  readonly #api = connect(cluster.kubeconfig);
  readonly #pods = new Map<string, Pod>();
  readonly #waiting = new Set<() => void>();
  readonly #abort = new AbortController();
  readonly addresses = new Set<string>();

  start(): this {
    void this.#follow();
    return this;
  }

  stop(): void {
    this.#abort.abort();
    this.#api.close();
  }

  /** Creates a pod, waits until it runs, and deletes it. Failed requests are retried. */
  async live(number: number): Promise<void> {
    const pod = churnPod(number);
    const key = { namespace: 'default', name: pod.metadata!.name! };
    await this.#insist(() => this.#api.create(resources.pods, pod), 'AlreadyExists');
    await this.#until(key.name, (now) => now?.status?.phase === 'Running' && now.status.podIP !== undefined);
    this.addresses.add(this.#pods.get(key.name)!.status!.podIP!);
    await sleep(livesMs);
    await this.#insist(() => this.#api.delete(resources.pods, key, { gracePeriodSeconds: 0 }), 'NotFound');
    await this.#until(key.name, (now) => now === undefined);
  }

  async #insist(request: () => Promise<unknown>, done: string): Promise<void> {
    const deadlineMs = performance.now() + patienceMs;
    for (;;) {
      try {
        await request();
        return;
      } catch (error) {
        if (error instanceof ApiError && error.reason === done) return;
        if (performance.now() > deadlineMs) throw error;
        await sleep(200);
      }
    }
  }

  async #until(name: string, check: (pod: Pod | undefined) => boolean): Promise<void> {
    const deadlineMs = performance.now() + patienceMs;
    while (!check(this.#pods.get(name))) {
      if (performance.now() > deadlineMs) throw new Error(`${name}: ${JSON.stringify(this.#pods.get(name)?.status)}`);
      await new Promise<void>((wake) => {
        this.#waiting.add(wake);
        setTimeout(wake, 1_000).unref();
      });
    }
  }

  async #follow(): Promise<void> {
    const { signal } = this.#abort;
    const options = { namespace: 'default', labelSelector: 'app=churn' };
    while (!signal.aborted) {
      try {
        const { items, resourceVersion } = await this.#api.list<Pod>(resources.pods, options);
        this.#pods.clear();
        for (const pod of items) this.#pods.set(pod.metadata!.name!, pod);
        this.#wake();
        for await (const event of this.#api.watch<Pod>(resources.pods, { ...options, resourceVersion, signal })) {
          if (event.type === 'ADDED' || event.type === 'MODIFIED')
            this.#pods.set(event.object.metadata!.name!, event.object);
          else if (event.type === 'DELETED') this.#pods.delete(event.object.metadata!.name!);
          else if (event.type === 'ERROR') break;
          this.#wake();
        }
      } catch {
        // The list or watch fails when its master is killed. The load balancer sends the next attempt to another
        // master.
      }
      if (!signal.aborted) await sleep(200);
    }
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}

/**
 * Kills the leader and the agents in turn, and restarts each before the next kill. Returns the number of kills per
 * target.
 */
async function killInTurn(signal: AbortSignal): Promise<Record<string, number>> {
  const kills: Record<string, number> = { leader: 0, 'worker-1': 0, 'worker-2': 0 };
  for (let i = 0; !signal.aborted; i++) {
    await sleep(killPauseMs, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) break;
    const victim = Object.keys(kills)[i % 3]!;
    await cluster.must('kill', victim);
    kills[victim]!++;
    await sleep(2_000);
    await cluster.must('up');
  }
  return kills;
}

/**
 * Queries the cluster DNS from a node. Returns the names of churn pods and their headless Service that still resolve,
 * or whose lookup failed unexpectedly.
 */
async function knownNames(worker: string): Promise<string[]> {
  const script = `
    const resolver = new (require('node:dns').promises.Resolver)({ timeout: 2000 });
    resolver.setServers(['10.96.0.10']);
    const known = [];
    (async () => {
      await resolver.resolve4('kubernetes.default.svc.cluster.local');
      for (let i = 0; i <= ${total}; i++) {
        const name = i < ${total} ? 'churn-' + i + '.peers.default.svc.cluster.local' : 'peers.default.svc.cluster.local';
        await resolver.resolve4(name).then(() => known.push(name), (error) => {
          if (error.code !== 'ENOTFOUND' && error.code !== 'ENODATA') known.push(name + ': ' + error.code);
        });
      }
      console.log(JSON.stringify(known));
    })();`;
  return JSON.parse((await run('ip', inNode(worker, process.execPath, '-e', script))).stdout);
}

const background: ChildProcess[] = [];
async function cleanUp(): Promise<void> {
  for (const child of background) child.kill();
  await cluster.destroy();
}
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => {
    console.log(`${signal}: destroying the cluster`);
    void cleanUp().finally(() => process.exit(1));
  });

try {
  await cluster.up('--masters', '3', '--workers', '2');
  await cluster.kubectl('apply -f -', fixed);
  const { clusterIP, ports } = (await cluster.json<Service>('get service echo')).spec!;
  const log = (await cluster.json<Service>('get service churn')).spec!.clusterIP!;
  const talk = `(while sleep 0.5; do echo x; done) | nc ${clusterIP} 9000 >/heard`;
  await cluster.kubectl(
    'apply -f -',
    workers.map((node) => steadyPod(`echo-${node}`, node, 'echo', 'exec nc -ll -p 9000 -e cat')).join('---'),
  );
  await cluster.kubectl('wait --for=condition=Ready pod -l app=echo --timeout=60s');
  await cluster.kubectl('apply -f -', workers.map((node) => steadyPod(`talk-${node}`, node, 'talk', talk)).join('---'));
  await cluster.kubectl('wait --for=condition=Ready pod -l app=talk --timeout=60s');
  const node = await cluster.json<Node>('get node worker-1');
  podPrefix = /^\d+\.\d+\./.exec(node.spec?.podCIDR ?? '')![0];
  const { members } = await cluster.status();
  const held = new Map<string, NodeProgram<ConnectionReport>>();
  const hold = async (name: string, namespace: string | undefined, host: string, port: number) =>
    held.set(name, await startNodeProgram(namespace, 'steady-connection.ts', host, String(port)));
  for (const worker of workers) {
    const address = members.find(({ name }) => name === worker)!.address;
    await hold(`ClusterIP from ${worker}`, namespaceOf(worker), clusterIP!, 9000);
    await hold(`node port of ${worker}`, undefined, address, ports![0]!.nodePort!);
    // Sends UDP datagrams to the Service whether or not it has endpoints, to create conntrack entries.
    background.push(
      spawn('ip', inNode(worker, 'bash', '-c', `while sleep 0.2; do echo x > /dev/udp/${log}/514; done 2>/dev/null`)),
    );
  }

  const lives = new Lives().start();
  // The first pods on a node create shared nftables chains, such as those for host ports. The chains outlive the pods,
  // so they belong in the baseline.
  await Promise.all(Array.from({ length: 8 }, (_, i) => lives.live(total + i * 10)));
  await sleep(2_000);
  const before = await Promise.all(workers.map(stateOf));

  const begunMs = performance.now();
  const abort = new AbortController();
  const killing = killInTurn(abort.signal);
  let [next, lived] = [0, 0];
  const pace = (minutes * 60_000) / total;
  const lastMs = begunMs + slack * minutes * 60_000;
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      while (next < total && performance.now() < lastMs) {
        const number = next++;
        await sleep(Math.max(0, begunMs + number * pace - performance.now()));
        await lives.live(number).then(
          () => lived++,
          (error: Error) => say(error.message, true),
        );
      }
    }),
  );
  const seconds = (performance.now() - begunMs) / 1_000;
  abort.abort();
  const kills = await killing;
  lives.stop();
  say(
    `${lived} pods joined and left in ${seconds.toFixed(0)} s, with ${lives.addresses.size} addresses; killed: ${JSON.stringify(kills)}`,
    lived < total,
  );

  for (const [name, one] of held) {
    const { answers, longestSilenceMs, ended } = await one.stop();
    say(
      `${name}: ${ended ?? 'still open'}, ${answers} answers, longest silence ${longestSilenceMs} ms`,
      ended !== undefined,
    );
  }
  // A pod's connection works if the file of received echoes keeps growing.
  const heard = () => Promise.all(workers.map((worker) => cluster.kubectl(`exec talk-${worker} -- wc -c /heard`)));
  const first = await heard();
  await sleep(3_000);
  const last = await heard();
  for (const [i, worker] of workers.entries()) {
    const isOpen = Number.parseInt(last[i]!, 10) > Number.parseInt(first[i]!, 10);
    say(`connection of a pod on ${worker}: ${isOpen ? 'still open' : 'cut'}`, !isOpen);
  }

  for (const [i, worker] of workers.entries()) {
    for (const [what, lines] of Object.entries(leftBehind(before[i]!, await stateOf(worker))))
      say(
        `${worker}: ${lines.length} ${what} left behind${lines
          .slice(0, 10)
          .map((line) => `\n    ${line}`)
          .join('')}`,
        lines.length > 0,
      );
    const names = await knownNames(worker);
    say(
      `${worker}: ${names.length} names left behind${names
        .slice(0, 10)
        .map((line) => `\n    ${line}`)
        .join('')}`,
      names.length > 0,
    );
  }
  const slices = await cluster.json<{ items: EndpointSlice[] }>(
    'get endpointslices -l kubernetes.io/service-name!=echo',
  );
  const endpoints = slices.items
    .filter(({ metadata }) => metadata?.name !== 'kubernetes')
    .flatMap((slice) => slice.endpoints ?? []);
  say(`${endpoints.length} endpoints left behind`, endpoints.length > 0);
} finally {
  await cleanUp();
}
process.exit(failed ? 1 : 0);
