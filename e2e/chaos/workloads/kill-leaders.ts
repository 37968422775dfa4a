/**
 * Kills the leader repeatedly while workloads change. Reports the checker's findings and how soon each new leader bound
 * a pod.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../../src/api/types.ts';
import { Judge } from '../../../src/chaos/workloads/judge.ts';
import { ObjectLog } from '../../../src/chaos/workloads/object-log.ts';
import { podSpec, RestlessClient, unsettled, watchedKinds } from '../../../src/chaos/workloads/restless-client.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import { loadKubeconfig } from '../../../src/client/kubeconfig.ts';
import { Prng } from '../../../src/lib/prng.ts';
import { type Cluster, type Member, waitFor } from '../../support/cluster.ts';

const namespace = 'restless';
const changePauseMs = 60;
const newPodEveryMs = 20;
const connections = 16;
const settleMs = 90_000;

export interface KillsResult {
  /** The inconsistencies found. The run stops after the first kill that produces any. */
  readonly findings: readonly string[];
  /** For each kill, the time until a pod created after the kill was bound. */
  readonly bindingsMs: readonly number[];
  readonly seen: Judge['seen'];
}

export async function killLeaders(cluster: Cluster, kills: number, seed: number): Promise<KillsResult> {
  const prng = new Prng(seed);
  const access = loadKubeconfig(cluster.kubeconfig);
  const client = new HttpClient(access);
  await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  const masters = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
  const serverOf = ({ address, ports }: Member) => `https://${address}:${ports.api}`;
  const clients = new Map(masters.map((one) => [one.name, new HttpClient({ ...access, server: serverOf(one) })]));
  const log = new ObjectLog(clients, namespace);
  await log.start(watchedKinds);
  const judge = new Judge();
  const restless = new RestlessClient(client, namespace, prng);
  const bindingsMs: number[] = [];
  const findings: string[] = [];
  try {
    for (let kill = 1; kill <= kills && findings.length === 0; kill++) {
      const leader = await cluster.leader();
      const stop = new AbortController();
      const working = restless.work(changePauseMs, stop.signal);
      await sleep(500 + prng.float() * 1_000);
      const alive = masters.filter(({ name }) => name !== leader.name);
      const tookMs = await killAndBind(
        leader,
        log,
        new HttpClient({ ...access, server: serverOf(prng.pick(alive)) }),
        kill,
      );
      bindingsMs.push(tookMs);
      await sleep(prng.float() * 1_000);
      stop.abort();
      await working;
      await cluster.must('start', leader.name);
      await client.deleteCollection(resources.pods, { namespace, labelSelector: 'kill' });
      const settled = waitFor('workloads as asked for', async () => unsettled(log).length === 0, settleMs);
      await settled.catch(() => findings.push(...unsettled(log)));
      for (const change of await log.take(client)) judge.see(change);
      findings.push(...judge.findings);
      console.log(`kill ${kill}, ${leader.name}: a pod was bound after ${Math.round(tookMs)} ms`);
    }
  } finally {
    await log.stop();
    for (const one of [client, ...clients.values()]) one.close();
  }
  return { findings, bindingsMs, seen: judge.seen };
}

/**
 * Kills the leader and returns the milliseconds until a new pod is bound. `client` must be connected to a surviving
 * master.
 */
async function killAndBind(leader: Member, log: ObjectLog, client: HttpClient, kill: number): Promise<number> {
  // Opens several connections before the measurement, because each create request that waits for a new leader occupies
  // a connection.
  await Promise.all(Array.from({ length: connections }, () => client.raw('/version')));
  const bound = Promise.withResolvers<number>();
  const isOurs = ({ metadata }: TypedObject) => metadata?.labels?.kill === String(kill);
  const ignore = log.listen(({ object, atMs }) => {
    if (isOurs(object) && (object as Pod).spec?.nodeName) bound.resolve(atMs);
  });
  process.kill(leader.pid!, 'SIGKILL');
  const killedMs = performance.now();
  const spec = podSpec(['sleep', 'infinity'], 'Always');
  const failures: string[] = [];
  let made = 0;
  const create = () => {
    const metadata = { namespace, name: `kill-${kill}-${made++}`, labels: { kill: String(kill) } };
    const pod: Pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec };
    client.create(resources.pods, pod).catch((error: Error) => failures.push(error.message));
  };
  create();
  const creating = setInterval(create, newPodEveryMs);
  const giveUp = setTimeout(
    () =>
      bound.reject(new Error(`no pod was bound after the kill of ${leader.name}: ${failures.slice(0, 3).join('; ')}`)),
    settleMs,
  );
  try {
    return (await bound.promise) - killedMs;
  } finally {
    clearInterval(creating);
    clearTimeout(giveUp);
    ignore();
    client.close();
  }
}
