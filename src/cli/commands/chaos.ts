/**
 * `trimast chaos run`: runs clients against a cluster while planned faults are injected and healed, then checks the
 * clients' history.
 */

import { join } from 'node:path';
import {
  type ChaosResult,
  etcdAccess,
  type FaultKind,
  faultKinds,
  kubeAccess,
  podClient,
  renderText,
  runChaos,
  type SkippedFault,
  writeReport,
} from '../../chaos/index.ts';
import type { ChaosTarget, StoreAccess } from '../../chaos/types.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { waitUntil } from '../../lib/async/poll.ts';
import { parseDurationMs } from '../../lib/duration.ts';
import { type CertificateFiles, PkiDirectory } from '../../pki/pki-directory.ts';
import { ClusterTarget, shimFaults } from '../chaos/cluster-target.ts';
import { MachinesTarget } from '../chaos/machines-target.ts';
import { CliError } from '../cli-error.ts';
import { type DirOption, requireRights } from '../local-cluster/open-cluster.ts';
import { Progress } from '../progress.ts';
import { type ReachedCluster, type ReachedMaster, reachCluster } from '../reach/index.ts';

export interface ChaosRunOptions extends DirOption {
  readonly duration: string;
  readonly faults?: string;
  readonly every: string;
  readonly maxGap?: string;
  readonly maxStale?: string;
  /** The image of the client pod, or true for the default image. If absent, no client pod runs. */
  readonly podClient?: string | true;
  readonly rate: number;
  readonly clients: number;
  readonly seed?: number;
  readonly report?: string;
  readonly api?: string;
}

const defaultFaults: readonly FaultKind[] = ['kill', 'pause', 'partition', 'loss', 'delay', 'restart'];
const defaultMaxGapMs = 15_000;
/**
 * At a low `--rate`, the default of `--max-gap` grows to the time that this many operations take, since not all
 * operations are writes.
 */
const operationsPerGap = 100;
const servingTimeoutMs = 30_000;

export async function chaosRun(options: ChaosRunOptions): Promise<void> {
  const reached = reachCluster(options);
  if (reached.kind === 'folder') requireRights(reached.cluster);
  const masters = await reached.masters();
  const durationMs = parseDuration('--duration', options.duration);
  const everyMs = parseDuration('--every', options.every);
  const limits = parseLimits(options);
  if (everyMs < 1) throw new CliError(`--every ${options.every}: must be at least 1ms`, { exitCode: 2 });
  const local = reached.kind === 'folder' ? new ClusterTarget(reached.cluster, reached.paths) : undefined;
  const target = local ?? new MachinesTarget(masters, reached.identity);
  const progress = new Progress();
  try {
    const { faults, unavailable } = chooseFaults(target, options.faults, progress);
    await untilAllServe(target);
    const seed = options.seed ?? Math.floor(Math.random() * 2 ** 31);
    const plan = faults.length === 0 ? 'nothing is broken from here' : faults.join(', ');
    progress.line(
      `Chaos for ${options.duration}, seed ${seed}: ${plan}. Ctrl-C ends it early; then too everything is healed.`,
    );
    const accesses = await chooseApis(reached, masters, options.api);
    const pod = await choosePodClient(reached, options.podClient);
    const interrupt = new AbortController();
    process.once('SIGINT', () => interrupt.abort());
    process.once('SIGTERM', () => interrupt.abort());
    const serving = (master: string) => untilServing(target, master);
    if (faults.some((kind) => shimFaults.includes(kind))) await local?.loadShim(serving);
    let result: ChaosResult;
    try {
      result = await runChaos(
        target,
        accesses,
        {
          seed,
          durationMs,
          faults,
          everyMs,
          ...limits,
          unavailable,
          clients: options.clients,
          operationsPerSecond: options.rate,
          signal: interrupt.signal,
          onFault: ({ kind, detail }) => progress.done(`${kind}: ${detail}`),
        },
        pod,
      );
    } finally {
      await local?.unloadShim(serving);
    }
    const folder = options.report ?? join(reached.kind === 'folder' ? reached.paths.dir : '.', 'chaos', `run-${seed}`);
    const { html, json } = writeReport(folder, result);
    process.stdout.write(`\n${renderText(result)}Report: ${html}\n        ${json}\n`);
    if (!result.ok) process.exitCode = 1;
  } finally {
    target.close();
  }
}

export function parseLimits(options: Pick<ChaosRunOptions, 'maxGap' | 'maxStale' | 'rate'>): {
  maxGapMs: number;
  maxStaleMs?: number;
} {
  const maxGapMs =
    options.maxGap === undefined
      ? Math.max(defaultMaxGapMs, Math.ceil((operationsPerGap * 1_000) / Math.max(1, options.rate)))
      : parseDuration('--max-gap', options.maxGap);
  if (options.maxStale === undefined) return { maxGapMs };
  return { maxGapMs, maxStaleMs: parseDuration('--max-stale', options.maxStale) };
}

/** Parses a duration such as `90s`, `10m`, `1h` or `500ms`. @throws CliError for anything else */
export function parseDuration(option: string, text: string): number {
  const ms = parseDurationMs(text, { days: true });
  if (ms === undefined || ms < 0)
    throw new CliError(`${option} ${text}: expected a duration such as 90s, 10m or 1h`, { exitCode: 2 });
  return ms;
}

/**
 * Chooses the faults. Explicitly named faults must be available, while the default set and `all` skip unavailable ones.
 * `none` runs only the clients.
 */
function chooseFaults(
  target: ChaosTarget,
  asked: string | undefined,
  progress: Progress,
): { faults: FaultKind[]; unavailable: SkippedFault[] } {
  if (asked === 'none') return { faults: [], unavailable: [] };
  const chosen: FaultKind[] = [];
  const without = new Map<string, FaultKind[]>();
  for (const name of asked === 'all' ? faultKinds : (asked?.split(',') ?? defaultFaults)) {
    const kind = faultKinds.find((one) => one === name);
    if (!kind)
      throw new CliError(`--faults: there is no fault "${name}" (valid values: ${faultKinds.join(', ')}, all, none)`, {
        exitCode: 2,
      });
    const reason = target.unavailable(kind);
    if (reason === undefined) chosen.push(kind);
    else if (asked !== undefined && asked !== 'all')
      throw new CliError(`--faults: ${kind} is not possible here: ${reason}`);
    else without.set(reason, [...(without.get(reason) ?? []), kind]);
  }
  for (const [reason, kinds] of without) progress.line(`Without ${kinds.join(', ')}: ${reason}.`);
  const unavailable = [...without].flatMap(([reason, kinds]) => kinds.map((kind) => ({ kind, reason })));
  return { faults: chosen, unavailable };
}

/**
 * Chooses the APIs that clients use. The default is the Kubernetes API, plus etcd if the masters serve it and a
 * certificate file is available.
 */
async function chooseApis(
  reached: ReachedCluster,
  masters: readonly ReachedMaster[],
  asked: string | undefined,
): Promise<StoreAccess[]> {
  const access = await reached.api();
  const known: Record<string, () => StoreAccess> = { kubernetes: () => kubernetes(access, masters) };
  const tls = etcdFiles(reached);
  if (tls && masters.every(({ etcdAddress }) => etcdAddress)) known.etcd = () => etcd(tls, masters);
  return (asked?.split(',') ?? Object.keys(known)).map((name) => {
    const open = known[name];
    if (!open)
      throw new CliError(
        `--api ${name}: this API is unknown or not available; you can use ${Object.keys(known).join(' and ')}`,
        { exitCode: 2 },
      );
    return open();
  });
}

async function choosePodClient(reached: ReachedCluster, asked: string | true | undefined) {
  if (asked === undefined) return undefined;
  const busybox = reached.kind === 'folder' ? 'trimast.local/busybox' : 'busybox';
  const namespace = `trimast-chaos-pod-${Date.now().toString(36)}`;
  return podClient(await reached.api(), namespace, asked === true ? busybox : asked);
}

function etcdFiles(reached: ReachedCluster): CertificateFiles | undefined {
  if (reached.kind === 'folder') return new PkiDirectory(reached.paths.pkiDir).files('admin');
  return reached.kind === 'machine' ? reached.config.tls : undefined;
}

function etcd(tls: CertificateFiles, masters: readonly ReachedMaster[]): StoreAccess {
  return etcdAccess({
    tls,
    prefix: `chaos-${Date.now().toString(36)}/`,
    ways: masters.map(({ name, etcdAddress }) => ({ via: name, address: etcdAddress! })),
  });
}

function kubernetes(access: ClusterAccess, masters: readonly ReachedMaster[]) {
  const direct = masters.map(({ name, apiAddress }) => ({ via: name, server: `https://${apiAddress}` }));
  const isBalanced = direct.every(({ server }) => server !== access.server);
  return kubeAccess({
    access,
    namespace: `trimast-chaos-${Date.now().toString(36)}`,
    ways: [...(isBalanced ? [{ via: 'lb', server: access.server }] : []), ...direct],
  });
}

async function untilAllServe(target: ChaosTarget): Promise<void> {
  const silent: string[] = [];
  for (const master of target.masters) if (!(await target.state(master))) silent.push(master);
  if (silent.length > 0)
    throw new CliError(
      `no response from ${silent.join(', ')}: all masters must be running (in a local cluster, start them with "trimast up")`,
    );
}

async function untilServing(target: ChaosTarget, master: string): Promise<void> {
  const serves = async () => {
    const state = await target.state(master);
    return state?.role === 'leader' || state?.role === 'follower';
  };
  if (await waitUntil(serves, { intervalMs: 30, timeoutMs: servingTimeoutMs })) return;
  throw new CliError(
    `${master} did not become leader or follower within ${servingTimeoutMs} ms of its start; see "trimast logs ${master}"`,
  );
}
