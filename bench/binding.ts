/**
 * Measures pods bound per second, end to end: scheduling decision, binding, replication and the watch event at a
 * client.
 *
 *   ./trimast bench binding [PODS] [NODES] [EXISTING-PODS] [MASTERS] [LOAD]   default 6000, 5000, 10000, 1 and mixed
 *
 * A third of the pods are plain, a third have affinity and a third have spread constraints (`node/scheduler-load.ts`).
 * The cluster starts with these pods and no scheduler. One master is then restarted with the scheduler enabled, and
 * becomes leader. The measurement runs from the start of scheduling until a client sees the last pod bound. It reports
 * wall-clock time and that master's CPU time, which depends less on other load on the machine. The pods' events are
 * written after the burst and are reported separately.
 *
 * LOAD `hopeless` adds 2,000 unschedulable pods, which are not counted. `preemption` adds them too, and makes each
 * counted pod preempt another.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, type Member, waitFor } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { Informer } from '../src/client/informer.ts';
import type { ApiClient } from '../src/client/types.ts';
import { Maintenance } from '../src/gen/etcd/etcdserverpb/rpc_pb.ts';
import { clientCredentials, GrpcClient } from '../src/lib/grpc/service.ts';
import { silentLogger } from '../src/lib/logger.ts';
import { PkiDirectory } from '../src/pki/pki-directory.ts';
import { processCpuSeconds } from './measure/cpu-time.ts';
import { machineLoad } from './node/machine-load.ts';
import { prepareState } from './node/prepared-state.ts';
import { save } from './node/results.ts';
import { fillCluster, type Load } from './node/scheduler-load.ts';

const loads: Record<string, Pick<Load, 'hopeless' | 'isFull'> & { readonly barPerSecond: number }> = {
  mixed: { barPerSecond: 1_500 },
  hopeless: { barPerSecond: 1_500, hopeless: 2_000 },
  preemption: { barPerSecond: 1_000, hopeless: 2_000, isFull: true },
};
const [pods = 6_000, nodes = 5_000, there = 10_000, masters = 1] = process.argv.slice(2, 6).map(Number);
const loadName = process.argv[6] ?? 'mixed';
if (!loads[loadName]) throw new Error(`unknown load "${loadName}": use one of ${Object.keys(loads).join(', ')}`);
const { barPerSecond, ...more } = loads[loadName];
/** These controllers are disabled, because the nodes have no agents and would be treated as lost. */
const disabled = ['node-lifecycle', 'node-ipam', 'pod-gc'];
const sampleMs = 50;

const cluster = new Cluster();

function disable(parts: readonly string[]): void {
  const configs = Array.from({ length: masters }, (_, index) => `config/master-${index + 1}.json`);
  for (const name of ['cluster.json', ...configs]) {
    const file = join(cluster.dir, name);
    if (existsSync(file))
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), disable: parts }));
  }
}

interface Moment {
  readonly atMs: number;
  /** The CPU time that the scheduling master has used; NaN while it is not running. */
  readonly processorSeconds: number;
}

function now(master: Member): Moment {
  const atMs = Date.now();
  try {
    const { pid } = JSON.parse(readFileSync(join(cluster.dir, `run/${master.name}.pid`), 'utf8')) as { pid: number };
    return { atMs, processorSeconds: processCpuSeconds(pid) };
  } catch {
    return { atMs, processorSeconds: Number.NaN };
  }
}

/** Waits until every pod has its `Scheduled` event. Bindings do not wait for these events. */
async function waitForEvents(client: ApiClient, signal: AbortSignal): Promise<void> {
  const selection = { resource: resources.events, namespace: 'default', fieldSelector: 'reason=Scheduled' };
  const informer = new Informer({ client, ...selection, logger: silentLogger });
  void informer.run(signal);
  await waitFor('the Scheduled event of every pod', async () => informer.size >= pods, 60_000);
}

/**
 * Transfers leadership to `master`. Restarting the other masters instead would add their startup to the measurement.
 */
async function giveLead(master: Member): Promise<void> {
  const credentials = clientCredentials(new PkiDirectory(join(cluster.dir, 'pki')).files('etcd-client'));
  const [from, to] = [await cluster.leader(), master].map(
    ({ address, ports }) => new GrpcClient(Maintenance, `${address}:${ports.etcd}`, credentials),
  );
  try {
    const { header } = await to!.unary(Maintenance.method.status, {});
    await from!.unary(Maintenance.method.moveLeader, { targetID: header!.memberId });
  } finally {
    from!.close();
    to!.close();
  }
}

/**
 * Returns the time at which scheduling started, according to the masters' logs. A client cannot measure this time,
 * because it may reconnect later and then receive many pods at once.
 */
function schedulingBegunMs(): number {
  const logs = Array.from({ length: masters }, (_, index) => join(cluster.dir, `logs/master-${index + 1}.log`));
  const lines = logs.flatMap((file) => readFileSync(file, 'utf8').split('\n'));
  const times = lines
    .filter((line) => line.includes('"scheduling begins"'))
    .map((line) => JSON.parse(line).time as number);
  if (times.length === 0) throw new Error(`no scheduler logged "scheduling begins" in ${logs.join(', ')}`);
  return Math.min(...times);
}

try {
  const backup = await prepareState(cluster.dir, (client) =>
    fillCluster(client, { nodes, there, waiting: pods, ...more }),
  );
  console.log(`prepared ${nodes} nodes, ${there} bound pods and ${pods} pending pods`);
  await cluster.must('backup', 'restore', join(cluster.dir, backup), '--masters', String(masters), '--workers', '0');
  disable(['scheduler', ...disabled]);
  await cluster.up();
  const all = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
  const master = all.find(({ leader }) => !leader) ?? all[0]!;
  const client = connect(cluster.kubeconfig);
  const bound = new Set<string>();
  const allBound = Promise.withResolvers<Moment>();
  const abort = new AbortController();
  const informer = new Informer<Pod>({ client, resource: resources.pods, namespace: 'default', logger: silentLogger });
  const seen = ({ metadata, spec }: Pod) => {
    if (spec?.nodeName && metadata?.name?.startsWith('new-')) bound.add(metadata.name);
    if (bound.size === pods) allBound.resolve(now(master));
  };
  informer.addHandler({ update: seen });
  void informer.run(abort.signal);
  await informer.synced;
  disable(disabled);
  const load = machineLoad();
  const moments: Moment[] = [];
  const sampling = setInterval(() => moments.push(now(master)), sampleMs).unref();
  await cluster.must('restart', master.name);
  if (masters > 1) await giveLead(master);
  const last = await allBound.promise;
  clearInterval(sampling);
  await waitForEvents(client, abort.signal);
  const told = now(master);
  abort.abort();
  client.close();

  const begunMs = schedulingBegunMs();
  const first = moments.findLast(({ atMs }) => atMs <= begunMs)!;
  const perSecond = Math.round(pods / ((last.atMs - begunMs) / 1_000));
  const microsecondsUntil = (end: Moment) => Math.round(((end.processorSeconds - first.processorSeconds) * 1e6) / pods);
  const microsecondsEach = microsecondsUntil(last);
  const events = { laterMs: told.atMs - last.atMs, microsecondsEach: microsecondsUntil(told) };
  const met = perSecond >= barPerSecond;
  console.log(
    `${loadName}: ${perSecond} pods/s bound on ${nodes} nodes with ${there} pods (bar ${barPerSecond}: ${met ? 'met' : 'MISSED'}), ` +
      `${microsecondsEach} µs of processor time each; all events ${events.laterMs} ms later, with them ${events.microsecondsEach} µs; ${load()}`,
  );
  save(loadName === 'mixed' ? 'binding' : `binding-${loadName}`, {
    pods,
    nodes,
    there,
    masters,
    machine: load(),
    perSecond,
    microsecondsEach,
    events,
  });
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.destroy();
}
