/**
 * Kills the leader while many agents have sessions: `./trimast bench session-failover [AGENTS] [KILLS]` (default 1000
 * and 3). Needs root.
 *
 * The agents are hollow nodes in one process. Reports the time until every agent has a session again, according to the
 * agents' logs, the new leader's CPU time, and the bytes that the masters send per agent.
 */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, type Member, waitFor } from '../e2e/support/cluster.ts';
import { processCpuSeconds } from './measure/cpu-time.ts';
import { machineLoad } from './node/machine-load.ts';
import { save } from './node/results.ts';
import { sessionEvents } from './node/sessions.ts';

const agents = Number(process.argv[2] ?? 1_000);
const kills = Number(process.argv[3] ?? 3);
const barMs = 2_000;
const watchMs = 5_000;
/** Long enough for the sessions to spread over all masters again. */
const settleMs = 20_000;

const cluster = new Cluster();
const results: {
  lost: number;
  full: number;
  backMs: number;
  cpuSeconds: number;
  idleCpuSeconds: number;
  bytesPerAgent: number;
}[] = [];

/**
 * Returns the bytes that the masters have sent on their open agent connections. `ss` runs in each master's network
 * namespace.
 */
function bytesSent(masters: readonly Member[]): number {
  let bytes = 0;
  for (const { pid, ports } of masters) {
    const list = ['ss', '-tinH', 'state', 'established', `( sport = :${ports.grpc} )`];
    const text = execFileSync('nsenter', [`--net=/proc/${pid}/ns/net`, ...list], {
      encoding: 'utf8',
      maxBuffer: 64 << 20,
    });
    for (const [, sent] of text.matchAll(/bytes_sent:(\d+)/g)) bytes += Number(sent);
  }
  return bytes;
}

const mastersOf = async () => (await cluster.status()).members.filter(({ kind }) => kind === 'master');

try {
  await cluster.up('--masters', '3', '--workers', '0', '--hollow', String(agents));
  const [agent] = (await cluster.status()).members.filter(({ kind }) => kind === 'agent');
  const load = machineLoad();
  for (let kill = 1; kill <= kills; kill++) {
    await sleep(settleMs);
    const masters = await mastersOf();
    const leader = masters.find((master) => master.leader)!;
    const others = masters.filter((master) => master !== leader);
    const before = others.map(({ pid }) => processCpuSeconds(pid!));
    await sleep(watchMs);
    const idle = others.map(({ pid }, i) => processCpuSeconds(pid!) - before[i]!);
    const started = others.map(({ pid }) => processCpuSeconds(pid!));
    const bytes = bytesSent(others);
    const killedAtMs = Date.now();
    process.kill(leader.pid!, 'SIGKILL');
    await sleep(watchMs);
    const spent = others.map(({ pid }, i) => processCpuSeconds(pid!) - started[i]!);
    const sent = bytesSent(others) - bytes;
    const next = await cluster.leader();
    const position = others.findIndex(({ name }) => name === next.name);
    const events = sessionEvents(cluster, [agent!.name], killedAtMs);
    const lost = new Set(events.filter(({ kind }) => kind === 'lost').map(({ node }) => node));
    const back = events.filter(({ kind }) => kind === 'began');
    const backMs =
      new Set(back.map(({ node }) => node)).size < lost.size
        ? Number.POSITIVE_INFINITY
        : (back.at(-1)?.atMs ?? killedAtMs) - killedAtMs;
    const result = {
      lost: lost.size,
      full: back.filter(({ full }) => full).length,
      backMs,
      cpuSeconds: Math.round(100 * spent[position]!) / 100,
      idleCpuSeconds: Math.round(100 * idle[position]!) / 100,
      bytesPerAgent: Math.round(sent / agents),
    };
    results.push(result);
    console.log(
      `kill ${kill}: ${result.lost} of ${agents} sessions lost, all back after ${backMs} ms, ${result.full} told everything anew; the next leader spent ` +
        `${result.cpuSeconds} s of processor time in ${watchMs / 1_000} s (${result.idleCpuSeconds} before); ${result.bytesPerAgent} bytes sent per agent`,
    );
    await cluster.must('start', leader.name);
    await waitFor('three masters', async () =>
      (await mastersOf()).every(({ appliedRevision }) => (appliedRevision ?? 0) > 0),
    );
  }
  const worstMs = Math.max(...results.map(({ backMs }) => backMs));
  console.log(
    `all sessions back within ${worstMs} ms (bar ${barMs}: ${worstMs <= barMs ? 'met' : 'MISSED'}); ${load()}`,
  );
  save('session failover', { agents, machine: load(), kills: results });
  process.exitCode = worstMs <= barMs ? 0 : 1;
} finally {
  await cluster.destroy();
}
