/**
 * Measures one node's service proxy, from its view of the cluster to the kernel: `node bench/services.ts [services]
 * [endpoints of each]` (default 5000 and 10). It runs in its own network namespace (`unshare --net`), so it needs root
 * and nftables. It prints the time of the initial sync and of one endpoint change. The time to add an empty table shows
 * the overhead of running `nft`.
 *
 * With `TRIMAST_KUBE_PROXY_BIN=DIR`, it then compares a full agent with kube-proxy in nftables mode, on the same
 * Services from one API server.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { cpus, release, tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { systemClock } from '../src/lib/clock.ts';
import { silentLogger } from '../src/lib/logger.ts';
import { createNftCommand, Nftables } from '../src/network/nftables/index.ts';
import { ServiceProxy } from '../src/network/services/index.ts';
import { NetworkView, type ToldObject } from '../src/network/view.ts';
import { quantile } from './measure/statistics.ts';
import { besideKubeProxy, type SideFigures } from './services/beside-kube-proxy.ts';
import { endpointsOf, namespace, service, serviceName, slice, sliceName } from './services/objects.ts';
import { writeResults } from './write-results.ts';

const changesMeasured = 200;
/**
 * The number of changes for kube-proxy. It is small, because with 5,000 Services kube-proxy needs more than ten seconds
 * for each.
 */
const besideChanges = 10;
const services = Number(process.argv[2] ?? 5_000);
const endpoints = Number(process.argv[3] ?? 10);

if (process.env.TRIMAST_BENCH_INSIDE === undefined) {
  const { status } = spawnSync('unshare', ['--net', process.execPath, import.meta.filename, ...process.argv.slice(2)], {
    stdio: 'inherit',
    env: { ...process.env, TRIMAST_BENCH_INSIDE: '1' },
  });
  const bin = process.env.TRIMAST_KUBE_PROXY_BIN;
  if (status === 0 && bin) await compare(bin);
  process.exit(status ?? 1);
}

async function compare(bin: string): Promise<void> {
  const figures = await besideKubeProxy({ services, endpoints, changes: besideChanges, bin });
  const text = ({ firstSyncMs, changeMs, cpuMsPerChange }: SideFigures) =>
    `first state ${(firstSyncMs / 1_000).toFixed(1)} s after its start; one endpoint, from the write to the API until connections reach it: ` +
    `p50 ${quantileText(changeMs, 0.5)}, p99 ${quantileText(changeMs, 0.99)}; processor time ${cpuMsPerChange.toFixed(0)} ms`;
  console.log(`agent:      ${text(figures.trimast)}\nkube-proxy: ${text(figures.kubeProxy)}`);
  const machine = { cpus: cpus().length, model: cpus()[0]?.model, kernel: release(), node: process.version };
  const rounded = ({ firstSyncMs, changeMs, cpuMsPerChange }: SideFigures) => ({
    firstSyncMs: Math.round(firstSyncMs),
    changeMs: { p50: Math.round(quantile(changeMs, 0.5)), max: Math.round(quantile(changeMs, 1)) },
    cpuMsPerChange: Math.round(cpuMsPerChange),
  });
  const [trimast, kubeProxy] = [rounded(figures.trimast), rounded(figures.kubeProxy)];
  const result = {
    date: new Date().toISOString(),
    machine,
    services,
    endpoints: services * endpoints,
    trimast,
    kubeProxy,
  };
  writeResults('services.json', result);
}

function toldService(number: number): ToldObject {
  const object = service(number);
  const clusterIP = `10.${96 + (number >> 16)}.${(number >> 8) & 255}.${number & 255}`;
  const told = { metadata: { ...object.metadata, resourceVersion: '1' }, spec: { ...object.spec, clusterIP } };
  return { resource: 'services', key: `${namespace}/${serviceName(number)}`, object: told };
}

function toldSlice(number: number, count: number, revision: number): ToldObject {
  const object = slice(number, endpointsOf(number, endpoints + 1).slice(0, count));
  const told = { ...object, metadata: { ...object.metadata, resourceVersion: String(revision) } };
  return { resource: 'endpointslices', key: `${namespace}/${sliceName(number)}`, object: told };
}

const folder = mkdtempSync(join(tmpdir(), 'trimast-bench-'));
const command = await createNftCommand(folder);
let refused = 0;
const counted = {
  ...command,
  apply: (script: string) =>
    command.apply(script).catch((error: unknown) => {
      refused++;
      console.error(String(error));
      throw error;
    }),
};
const nftables = new Nftables({ command: counted, clock: systemClock, logger: silentLogger });
const view = new NetworkView();
const proxy = new ServiceProxy({ nodeName: 'n0', view, nftables, logger: silentLogger, forget: async () => undefined });

async function timed(work: () => void): Promise<number> {
  const beganMs = performance.now();
  work();
  await new Promise((resolve) => setImmediate(resolve));
  await proxy.settled();
  return performance.now() - beganMs;
}

function quantileText(values: readonly number[], share: number): string {
  return `${quantile(values, share).toFixed(1)} ms`;
}

const all = Array.from({ length: services }, (_, i) => i);
const told = all.flatMap((number) => [toldService(number), toldSlice(number, endpoints, 1)]);
view.begin(true);
const firstMs = await timed(() => view.apply(told, 1n));
console.log(
  `${services} Services, ${services * endpoints} endpoints: first state in the kernel after ${firstMs.toFixed(0)} ms`,
);
nftables.start();
await new Promise((resolve) => setTimeout(resolve, 3_000));

const times: number[] = [];
for (let i = 0; i < changesMeasured; i++) {
  const number = (i * 7_919) % services;
  const revision = i + 2;
  const count = endpoints + (i % 2 === 0 ? -1 : 1);
  times.push(await timed(() => view.apply([toldSlice(number, count, revision)], BigInt(revision))));
}
console.log(
  `one endpoint's change to the kernel: p50 ${quantileText(times, 0.5)}, p99 ${quantileText(times, 0.99)}, worst ${quantileText(times, 1)}`,
);

const empty: number[] = [];
for (let i = 0; i < 20; i++) {
  const beganMs = performance.now();
  await command.apply(`add table ip empty${i}\n`);
  empty.push(performance.now() - beganMs);
}
console.log(`an empty table for comparison: p50 ${quantileText(empty, 0.5)}`);
proxy.stop();
nftables.stop();
rmSync(folder, { recursive: true });
if (refused > 0) {
  console.error(`nft rejected ${refused} rule changes`);
  process.exit(1);
}
process.exit(0);
