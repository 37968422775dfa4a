/**
 * Replays the scenarios of `src/scheduler/placement` against a scheduler, and scores the placements as our own tests
 * do.
 *
 *   ./trimast bench placement KUBECONFIG [ROUNDS] [WORD]     WORD selects scenarios by name
 *
 * The cluster must consist only of etcd, kube-apiserver and kube-scheduler, without nodes or pods. TRIMAST_KEEP=1 adds
 * the placements to `src/scheduler/placement/kube-scheduler.json`, the baseline for our scheduler. Each run adds the
 * nodes in a different order.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Node, Pod } from '../src/api/generated/types/core-v1.ts';
import { isReason } from '../src/api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../src/api/types.ts';
import { HttpClient } from '../src/client/http-client.ts';
import { Informer } from '../src/client/informer.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { silentLogger } from '../src/lib/logger.ts';
import type { Journal } from '../src/scheduler/placement/journal.ts';
import { judge } from '../src/scheduler/placement/judge.ts';
import { replay, type Target } from '../src/scheduler/placement/replay.ts';
import { reordered } from '../src/scheduler/placement/scenario.ts';
import { scenarios } from '../src/scheduler/placement/scenarios.ts';

const [kubeconfig, rounds = '3', word = ''] = process.argv.slice(2);
if (!kubeconfig)
  throw new Error('the KUBECONFIG argument is missing; usage: ./trimast bench placement KUBECONFIG [ROUNDS] [WORD]');
const fixture = new URL('../src/scheduler/placement/kube-scheduler.json', import.meta.url);
const namespace = 'default';
/**
 * How long to wait for further changes while pods are pending. kube-scheduler retries a pod after at most 10 seconds.
 */
const quietMs = 12_000;
const pollMs = 5;
const priorityClasses = { group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' };

interface Recorded {
  readonly made: string;
  /** For each scenario, one list of placements per order in which the nodes were added. */
  readonly scenarios: Record<string, string[][]>;
}

const client = new HttpClient(loadKubeconfig(kubeconfig));

async function ensure(resource: GroupVersionResource, object: TypedObject): Promise<void> {
  await client.create(resource, object).catch((error: unknown) => {
    if (!isReason(error, 'AlreadyExists')) throw error;
  });
}

async function clear(): Promise<void> {
  const everywhere = { gracePeriodSeconds: 0 };
  await client.deleteCollection(resources.pods, { namespace, ...everywhere });
  await client.deleteCollection(resources.replicaSets, { namespace, ...everywhere });
  await client.deleteCollection(resources.nodes, everywhere);
  await showEmptiness();
}

/**
 * Makes kube-scheduler notice that no nodes are left. It looks at nodes only when it schedules a pod, and would
 * otherwise keep their old order when they are recreated.
 */
async function showEmptiness(): Promise<void> {
  const key = { namespace, name: 'without-nodes' };
  for (let isSeen = false; !isSeen; ) {
    const spec = { containers: [{ name: 'main', image: 'app:1' }] };
    let pod = await client.create<Pod>(resources.pods, { apiVersion: 'v1', kind: 'Pod', metadata: key, spec });
    while (!pod.status?.conditions?.length) pod = await sleep(pollMs).then(() => client.get<Pod>(resources.pods, key));
    isSeen = pod.status.conditions.some(({ message }) => message?.startsWith('no nodes available'));
    await client.delete(resources.pods, key, { gracePeriodSeconds: 0 });
  }
}

/** Replaces a scenario's numeric priority with the PriorityClass that the API requires. */
function withClass(pod: Pod): Pod {
  const { priority, ...spec } = pod.spec!;
  return priority === undefined ? pod : { ...pod, spec: { ...spec, priorityClassName: `priority-${priority}` } };
}

/** Creates the PriorityClasses well before their pods, because kube-apiserver's admission reads them from a cache. */
async function makeClasses(): Promise<void> {
  const workloads = scenarios.flatMap(({ steps }) => steps.flatMap((step) => ('create' in step ? step.create : [])));
  const kind = { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass' };
  for (const value of new Set(workloads.flatMap(({ spec }) => spec?.priority ?? [])))
    await ensure(priorityClasses, { ...kind, metadata: { name: `priority-${value}` }, value } as TypedObject);
}

function apiTarget(journal: Journal, signal: AbortSignal): Target {
  const pods = new Informer<Pod>({ client, resource: resources.pods, namespace, logger: silentLogger });
  let changedMs = performance.now();
  const seen = ({ metadata, spec }: Pod) => {
    changedMs = performance.now();
    if (spec?.nodeName) journal.placed(metadata!.name!, spec.nodeName);
  };
  pods.addHandler({ add: seen, update: seen, delete: ({ metadata }) => journal.gone(metadata!.name!) });
  void pods.run(signal);
  const podOf = (name: string) => pods.get(`${namespace}/${name}`);
  return {
    async addNodes(nodes) {
      for (const node of nodes) {
        const made = await client.create<Node>(resources.nodes, node);
        // Remove the not-ready taint that new nodes get.
        await client.update<Node>(resources.nodes, { ...made, spec: { ...made.spec, taints: node.spec?.taints } });
      }
    },
    async addOwner({ name }) {
      const labels = { app: name };
      const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'app:1' }] } };
      const spec = { replicas: 0, selector: { matchLabels: labels }, template };
      const set = { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { namespace, name }, spec };
      return (await client.create<TypedObject>(resources.replicaSets, set as TypedObject)).metadata!.uid!;
    },
    async create(pod) {
      await client.create(resources.pods, withClass(pod));
      const isDecided = () => {
        const { spec, status } = podOf(pod.metadata!.name!) ?? {};
        return spec?.nodeName || status?.conditions?.some(({ type }) => type === 'PodScheduled');
      };
      while (!isDecided()) await sleep(pollMs);
    },
    async cordon(name) {
      await client.patch(resources.nodes, { name }, 'merge', { spec: { unschedulable: true } });
    },
    async remove({ metadata }) {
      const name = metadata!.name!;
      await client.delete(resources.pods, { namespace, name }, { gracePeriodSeconds: 0 });
      while (podOf(name)) await sleep(pollMs);
    },
    async settle() {
      const waits = () => pods.list().some(({ spec }) => !spec?.nodeName);
      while (waits() && performance.now() < changedMs + quietMs) await sleep(pollMs);
    },
  };
}

/** Existing recordings are kept. New runs continue with the next node order. */
const recorded: Recorded = existsSync(fixture)
  ? (JSON.parse(readFileSync(fixture, 'utf8')) as Recorded)
  : {
      made: 'kube-scheduler 1.35.4 with its defaults: TRIMAST_KEEP=1 ./trimast bench placement KUBECONFIG',
      scenarios: {},
    };
await makeClasses();
for (let round = 0; round < Number(rounds); round++) {
  for (const written of scenarios.filter(({ name }) => name.includes(word))) {
    const scenario = reordered(written, recorded.scenarios[written.name]?.length ?? 0);
    await clear();
    const abort = new AbortController();
    const lines = await replay(scenario, (journal) => apiTarget(journal, abort.signal));
    abort.abort();
    const { broken, placed, skew, deviation } = judge(scenario, lines);
    const figures = [skew.host, skew.zone, deviation.cpu, deviation.memory].map((figure) => figure.toFixed(2));
    console.log(
      `${scenario.name}: ${placed} placed; skew of hosts, zones, deviation of cpu, memory: ${figures.join(', ')}`,
    );
    for (const rule of broken) console.log(`  broken: ${rule}`);
    recorded.scenarios[scenario.name] = [...(recorded.scenarios[scenario.name] ?? []), lines];
    if (process.env.TRIMAST_KEEP === '1') writeFileSync(fixture, `${JSON.stringify(recorded, undefined, 2)}\n`);
  }
}
await clear();
client.close();
