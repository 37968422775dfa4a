/**
 * Kills masters while pods are created and deleted: `./trimast bench churn [SECONDS] [KILLS] [PODS-PER-SECOND]
 * [HOLLOW-NODES]` (default 600, 30, 20 and 10).
 *
 * Most pods run on hollow nodes; one in forty runs on a worker with containerd (needs root). `node/pod-churn.ts`
 * defines the invariants for each pod. In addition, no pod may have two sandboxes, no sandbox may remain on the worker,
 * and no agent may need a full resync.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { noteFailure } from '../e2e/support/failures.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { Informer } from '../src/client/informer.ts';
import { silentLogger } from '../src/lib/logger.ts';
import { createCriRuntime } from '../src/node-agent/runtime/cri/cri-runtime.ts';
import { machineLoad } from './node/machine-load.ts';
import { churningPod, PodChurn } from './node/pod-churn.ts';
import { quantiles, save } from './node/results.ts';
import { sessionEvents } from './node/sessions.ts';

const seconds = Number(process.argv[2] ?? 600);
const kills = Number(process.argv[3] ?? 30);
const perSecond = Number(process.argv[4] ?? 20);
const hollow = Number(process.argv[5] ?? 10);
const realShare = 40;
const lifeMs = () => 3_000 + Math.random() * 7_000;
/** How long a killed master stays down. */
const absenceMs = 2_000;
const tickMs = 50;

const cluster = new Cluster();
const onWorker = {
  nodeSelector: { 'kubernetes.io/hostname': 'worker-1' },
  tolerations: [{ key: 'real', operator: 'Exists' }],
};

async function killMasters(untilMs: number): Promise<number> {
  const everyMs = (seconds * 1_000) / kills;
  let done = 0;
  for (let kill = 0; kill < kills && performance.now() < untilMs; kill++) {
    const dueMs = untilMs - seconds * 1_000 + (kill + 0.5) * everyMs;
    await sleep(Math.max(0, dueMs - performance.now()));
    // Every second kill targets the leader, and the others target a random master. Only one master is down at a time.
    const victim = kill % 2 === 0 ? (await cluster.leader()).name : `master-${1 + Math.floor(Math.random() * 3)}`;
    await cluster.must('kill', victim);
    await sleep(absenceMs);
    await cluster.must('start', victim);
    done++;
    await waitFor('all masters to be up to date', async () => {
      const masters = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
      const revisions = masters.map(({ appliedRevision = 0 }) => appliedRevision);
      return Math.min(...revisions) > 0 && Math.max(...revisions) - Math.min(...revisions) < 1_000;
    });
  }
  return done;
}

const problems: string[] = [];
try {
  await cluster.up('--masters', '3', '--workers', '1', '--hollow', String(hollow));
  await cluster.kubectl('taint node worker-1 real=yes:NoSchedule');
  const client = connect(cluster.kubeconfig);
  const abort = new AbortController();
  const churn = new PodChurn(client, lifeMs);
  const informer = new Informer<Pod>({ client, resource: resources.pods, namespace: 'default', logger: silentLogger });
  informer.addHandler({
    add: (pod) => churn.seen(pod),
    update: (pod) => churn.seen(pod),
    delete: (pod) => churn.removed(pod),
  });
  void informer.run(abort.signal);
  await informer.synced;
  const runtime = createCriRuntime(`${cluster.dir}/run/worker-1/cri.sock`, silentLogger);

  const load = machineLoad();
  const startedMs = performance.now();
  const wallMs = Date.now();
  const killing = killMasters(startedMs + seconds * 1_000);
  // The promise is awaited later. An unhandled rejection before then would exit without destroying the cluster.
  killing.catch(() => undefined);
  let made = 0;
  let looked = 0;
  while (performance.now() - startedMs < seconds * 1_000) {
    const due = ((performance.now() - startedMs) * perSecond) / 1_000;
    for (; made < due; made++) {
      const isReal = made % realShare === 0;
      const kind = isReal && made % (2 * realShare) === 0 ? 'ends' : 'runs';
      churn.create(churningPod(`churn-${made}`, kind, isReal ? onWorker : {}), kind);
    }
    if (performance.now() - startedMs > looked * 1_000) {
      looked++;
      churn.checkStages();
      const { sandboxes } = await runtime.list();
      const uids = sandboxes.map(({ pod }) => pod.uid);
      for (const { pod } of sandboxes)
        if (uids.indexOf(pod.uid) !== uids.lastIndexOf(pod.uid)) problems.push(`${pod.name} has two sandboxes`);
      if (looked % 30 === 0) console.log(`${looked} s: ${made} pods created, ${churn.alive} exist`);
    }
    await sleep(tickMs);
  }
  const killed = await killing;
  const verdict = await churn.end();
  await waitFor(
    'all sandboxes on the worker to be removed',
    async () => (await runtime.list()).sandboxes.length === 0,
  ).catch(async () =>
    problems.push(`sandboxes remain on the worker: ${JSON.stringify((await runtime.list()).sandboxes)}`),
  );
  abort.abort();
  runtime.close();
  client.close();

  const agents = (await cluster.status()).members.filter(({ kind }) => kind === 'agent').map(({ name }) => name);
  const sessions = sessionEvents(cluster, agents, wallMs).filter(({ kind }) => kind === 'began');
  const full = sessions.filter((session) => session.full);
  for (const { node, atMs } of full)
    problems.push(`${node} needed a full resync after ${Math.round((atMs - wallMs) / 1_000)} s`);
  const refused = agents
    .flatMap((agent) => readFileSync(`${cluster.dir}/logs/${agent}.log`, 'utf8').split('\n'))
    .filter((line) => line.includes('"report refused"'));
  problems.push(...new Set(verdict.problems));
  const starts = quantiles(verdict.startsMs);
  console.log(
    `${killed} kills of masters in ${seconds} s; ${verdict.created} pods created, ${verdict.gone} gone after they ran; ${load()}`,
  );
  console.log(`creation to Running: p50 ${starts.p50}  p99 ${starts.p99}  max ${starts.max} ms`);
  console.log(
    `${sessions.length} sessions resumed, ${full.length} of them with a full resync; ${refused.length} reports refused`,
  );
  for (const problem of new Set(problems)) console.log(`  ${problem}`);
  console.log(problems.length === 0 ? 'nothing lost, doubled or restarted' : `${problems.length} PROBLEMS`);
  save('churn', {
    seconds,
    killed,
    machine: load(),
    pods: verdict.created,
    starts,
    sessions: sessions.length,
    full: full.length,
    problems,
  });
  if (problems.length > 0) noteFailure();
  process.exitCode = problems.length === 0 && killed === kills ? 0 : 1;
} finally {
  await cluster.destroy();
}
