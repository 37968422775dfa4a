/**
 * Measures the failover of three master processes on slow disks and links:
 *
 *     ./trimast bench availability [--fsync MS] [--rtt MS] [--faults kill,freeze,power-off] [--rounds N]
 *       [--steady MINUTES]
 *
 * `--fsync` is added to every sync of every master, and `--rtt` to the round trip between masters. A client writes to a
 * follower, whose responses are delayed by half a round trip. The result is the time from the fault until a write that
 * started after the fault is acknowledged; the limit is 1 s + 10 × (fsync + round trip). `--steady` first counts
 * elections without faults. The exit code is 1 for failures such as a missed limit, an election in the steady period, a
 * lost write or a crash. Each invocation has its own cluster, so several can run side by side. It needs root and a C
 * compiler.
 */
import { setTimeout } from 'node:timers/promises';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { noteFailure } from '../e2e/support/failures.ts';
import { connect } from '../e2e/support/writer.ts';
import { resources } from '../src/api/types.ts';
import { latencies } from '../src/chaos/measures.ts';
import { ClusterTarget } from '../src/cli/chaos/cluster-target.ts';
import { openCluster } from '../src/cli/local-cluster/open-cluster.ts';
import { mastersOf } from '../src/cli/reach/folder-cluster.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type LeaderFault, readSettings } from './availability/settings.ts';
import { WriteProbe } from './availability/write-probe.ts';

const { fsyncMs, roundTripMs, faults, rounds, steadyMinutes } = readSettings();
const limitMs = 1_000 + 10 * (fsyncMs + roundTripMs);
/** The resolution of the measurement: one percent of the limit. */
const probeIntervalMs = limitMs / 100;
const steadyIntervalMs = 500;
const warmUpWrites = 100;
const timeoutMs = 60_000 + 10 * limitMs;
const link = { delayMs: roundTripMs / 2 };

const cluster = new Cluster();
const probes: WriteProbe[] = [];
const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interrupt.abort());

function report(text: string, ok = true): void {
  console.log(`fsync ${fsyncMs} ms, round trip ${roundTripMs} ms: ${text}${ok ? '' : ': FAILED'}`);
  if (ok) return;
  process.exitCode = 1;
  noteFailure();
}

async function until<T>(what: string, probe: () => Promise<T | undefined | false>): Promise<T> {
  const result = await waitFor<unknown>(what, async () => interrupt.signal.aborted || probe(), timeoutMs);
  interrupt.signal.throwIfAborted();
  return result as T;
}

/** Waits until one master leads and the others follow it. */
function stableRoles(target: ClusterTarget): Promise<{ leader: string; follower: string; term: number }> {
  return until('a leader that all masters follow', async () => {
    const states = await Promise.all(target.masters.map((master) => target.state(master)));
    const term = states[0]?.term ?? 0;
    const having = (role: string) =>
      target.masters.filter((_, index) => states[index]?.role === role && states[index].term === term);
    const [leader] = having('leader');
    const followers = having('follower');
    return leader !== undefined && followers.length === states.length - 1 && { leader, follower: followers[0]!, term };
  });
}

function startProbe(master: string, intervalMs: number): WriteProbe {
  const { apiAddress } = mastersOf(openCluster({ dir: cluster.dir }).cluster).find(({ name }) => name === master)!;
  const access = { ...loadKubeconfig(cluster.kubeconfig), server: `https://${apiAddress}` };
  const probe = new WriteProbe(access, `probe-${probes.length}`, intervalMs);
  probes.push(probe);
  return probe;
}

/** Starts a probe on a follower, and waits until `warmUpWrites` writes have been acknowledged within one term. */
async function warmUp(target: ClusterTarget): Promise<{ leader: string; term: number; probe: WriteProbe }> {
  return until('a warm-up without an election', async () => {
    const { leader, follower, term } = await stableRoles(target);
    const probe = startProbe(follower, probeIntervalMs);
    await until('acknowledged writes', async () => probe.acknowledged.length >= warmUpWrites);
    if ((await stableRoles(target)).term === term) return { leader, term, probe };
    report('an election during the warm-up; repeating it');
    await probe.stop();
    return undefined;
  });
}

async function countElections(target: ClusterTarget): Promise<void> {
  await (await warmUp(target)).probe.stop();
  const { follower, term } = await stableRoles(target);
  const probe = startProbe(follower, steadyIntervalMs);
  await setTimeout(steadyMinutes * 60_000, undefined, { signal: interrupt.signal });
  await probe.stop();
  const elections = (await stableRoles(target)).term - term;
  const { count, p50Ms } = latencies(probe.acknowledged.map(({ startMs, endMs }) => endMs - startMs));
  const writes = `${count} writes (median ${Math.round(p50Ms)} ms), ${probe.failures.length} failed`;
  report(`${elections} elections in ${steadyMinutes} steady minutes; ${writes}`, elections === 0 && count > 0);
  if (probe.failures.length > 0) report(`first failure: ${probe.failures[0]}`);
}

async function measureFailover(target: ClusterTarget, fault: LeaderFault): Promise<number> {
  const { leader, term, probe } = await warmUp(target);
  // `kill` and `pause` both send their signal before they return their promise. A power-off starts with a pause, so
  // that the time of the fault is known exactly.
  const signalled = fault === 'kill' ? target.kill(leader) : target.pause(leader);
  const faultMs = performance.now();
  await signalled;
  if (fault === 'power-off') {
    await target.shape(leader, { disconnected: true });
    await target.kill(leader);
  }
  const first = await until('writes to resume', async () => probe.acknowledged.find((one) => one.startMs > faultMs));
  const stopped = probe.stop();
  if (fault === 'power-off') await target.shape(leader, link);
  await (fault === 'freeze' ? target.resume(leader) : target.start(leader));
  await stopped;
  const outageMs = Math.round(first.endMs - faultMs);
  report(`${fault} ${leader}: ${outageMs} ms, term ${term} to ${(await stableRoles(target)).term}`);
  return outageMs;
}

async function checkWrites(): Promise<void> {
  const client = connect(cluster.kubeconfig);
  const list = () => client.list(resources.configMaps, { namespace: 'default' });
  const { items } = await until('a successful list of the written ConfigMaps', list).finally(() => client.close());
  const present = new Set(items.map((item) => item.metadata?.name));
  const acknowledged = probes.flatMap((probe) => probe.acknowledged);
  const lost = acknowledged.filter(({ name }) => !present.has(name)).length;
  report(`${acknowledged.length} writes acknowledged, ${lost} lost`, lost === 0);
}

async function measure(target: ClusterTarget): Promise<void> {
  const reason = target.unavailable('delay') ?? target.unavailable('disk-slow');
  if (reason !== undefined) throw new Error(`cannot simulate slow disks and links: ${reason}`);
  await target.loadShim(async () => void (await stableRoles(target)));
  for (const master of target.masters) {
    await target.disk(master, { type: 'slow', syncMs: fsyncMs });
    await target.shape(master, link);
  }
  if (steadyMinutes > 0) await countElections(target);
  for (const fault of rounds > 0 ? faults : []) {
    const outagesMs: number[] = [];
    while (outagesMs.length < rounds) outagesMs.push(await measureFailover(target, fault));
    const { p50Ms, maxMs } = latencies(outagesMs);
    report(`${fault}: median ${p50Ms} ms, max ${maxMs} ms in ${rounds} rounds; limit ${limitMs} ms`, maxMs <= limitMs);
  }
  await checkWrites();
  for (const exit of target.unexpectedEnds()) report(exit, false);
}

let target: ClusterTarget | undefined;
try {
  await cluster.up('--workers', '0', '--hollow', '1');
  const local = openCluster({ dir: cluster.dir });
  target = new ClusterTarget(local.cluster, local.paths);
  await measure(target);
} catch (error) {
  const failure = probes.at(-1)?.failures.at(-1);
  report(`${String(error)}${failure ? ` (last failed write: ${failure})` : ''}`, false);
} finally {
  for (const master of target?.masters ?? []) {
    await target?.kill(master);
    await target?.shape(master, undefined);
  }
  await Promise.all(probes.map((probe) => probe.stop()));
  target?.close();
  await cluster.destroy();
}
