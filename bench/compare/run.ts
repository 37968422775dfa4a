/** Runs each section of a comparison. The systems take turns, and each turn starts a new cluster. */
import { mkdtempSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Figure, formatNumber, type Note, ownName, type Section } from './figures.ts';
import { installPeers, type Peers } from './install-peers.ts';
import { loadApi } from './loads/api.ts';
import { loadCluster } from './loads/cluster.ts';
import { loadServers } from './loads/servers.ts';
import { loadStore } from './loads/store.ts';
import { publish, writeReport } from './publish.ts';
import { tableOf } from './report.ts';
import { startEtcdStore } from './systems/etcd.ts';
import { k3sBinary, k3sVersion, startK3s } from './systems/k3s.ts';
import { startKubernetes } from './systems/kubernetes.ts';
import { startTrimast, startTrimastServers, startTrimastStore } from './systems/trimast.ts';

export interface CompareOptions {
  /** `k3s`, `store`, `api`, or a cluster as `NODESxPODS`. */
  readonly sections: readonly string[];
  /** The number of rounds. The default is 3, or 1 for a cluster section. */
  readonly rounds?: number | undefined;
  readonly limitMinutes?: number | undefined;
  readonly withoutPeers?: boolean | undefined;
}

interface Plan {
  readonly title: string;
  readonly rounds: number;
  /** The function that runs one turn, keyed by system. */
  readonly turns: Readonly<Record<string, (note: Note) => Promise<void>>>;
}

/**
 * The most pods for which Kubernetes is also measured with its default rate limits. They allow 20 pods a second, so a
 * larger run would take longer and show nothing new.
 */
const maxPodsWithLimits = 3_000;

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

let peers: Peers | undefined;
const installed = () => {
  peers ??= installPeers();
  return peers;
};

function turn<S extends { stop(): Promise<void> }>(
  start: () => Promise<S>,
  load: (system: S, note: Note) => Promise<void>,
) {
  return async (note: Note) => {
    const started = start();
    let stopped: Promise<void> | undefined;
    const stop = () => {
      stopped ??= started.then((system) => system.stop());
      return stopped;
    };
    // A signal also stops a system that is still starting. Leftover processes would disturb the next measurement.
    const interrupt = () => void stop().finally(() => process.exit(130));
    for (const signal of stopSignals) process.on(signal, interrupt);
    await load(await started, note).finally(stop);
    for (const signal of stopSignals) process.off(signal, interrupt);
  };
}

function k3sPlan(withoutPeers: boolean): Plan {
  const own = { [ownName]: turn(startTrimastServers, loadServers) };
  if (withoutPeers) return { title: 'Three servers', rounds: 3, turns: own };
  const binary = k3sBinary();
  if (!binary || process.getuid?.() !== 0)
    throw new Error('the section k3s needs root, and the path of a k3s binary in TRIMAST_K3S_BIN');
  const onK3s = (isTuned: boolean) => turn(() => startK3s(binary, isTuned), loadServers);
  const turns = { ...own, k3s: onK3s(false), 'k3s, tuned': onK3s(true) };
  return { title: `Three servers, beside k3s ${k3sVersion(binary)}`, rounds: 3, turns };
}

function planOf(name: string, limitMinutes: number, withoutPeers: boolean): Plan {
  if (name === 'k3s') return k3sPlan(withoutPeers);
  if (name === 'store') {
    const onStore = (start: typeof startTrimastStore) =>
      turn(start, (store, note) => loadStore(store, installed().benchmark, note));
    const turns = {
      [ownName]: onStore(startTrimastStore),
      etcd: onStore(() => startEtcdStore(installed(), false)),
      'etcd, tuned': onStore(() => startEtcdStore(installed(), true)),
    };
    return { title: 'Store', rounds: 3, turns };
  }
  if (name === 'api') {
    const turns = {
      [ownName]: turn(() => startTrimast(1), loadApi),
      Kubernetes: turn(() => startKubernetes(installed(), false, 1), loadApi),
    };
    return { title: 'Kubernetes API', rounds: 3, turns };
  }
  const [nodes, pods] = /^(\d+)x(\d+)$/.exec(name)?.slice(1).map(Number) ?? [];
  if (!nodes || !pods)
    throw new Error(`no section is named "${name}": use k3s, store, api or NODESxPODS, such as 100x3000`);
  const onCluster = (start: () => ReturnType<typeof startTrimast>) =>
    turn(start, (cluster, note) => loadCluster(cluster, pods, limitMinutes * 60_000, note));
  const turns = {
    [ownName]: onCluster(() => startTrimast(nodes)),
    ...(pods <= maxPodsWithLimits && { Kubernetes: onCluster(() => startKubernetes(installed(), false, nodes)) }),
    'Kubernetes, tuned': onCluster(() => startKubernetes(installed(), true, nodes)),
  };
  return { title: `${formatNumber(pods)} pods on ${formatNumber(nodes)} nodes`, rounds: 1, turns };
}

async function measure({ title, rounds, turns }: Plan, options: CompareOptions): Promise<Section> {
  const figures = new Map<string, Figure>();
  for (let round = 1; round <= (options.rounds ?? rounds); round++)
    for (const [system, run] of Object.entries(turns)) {
      if (options.withoutPeers && system !== ownName) continue;
      console.log(`${title}, round ${round}: ${system}`);
      await run((measure, value) => {
        console.log(`  ${measure.name}: ${formatNumber(value)} ${measure.unit}`);
        const figure = figures.get(measure.name) ?? { ...measure, samples: {} };
        figures.set(measure.name, figure);
        figure.samples[system] = [...(figure.samples[system] ?? []), Number(value.toPrecision(6))];
      });
    }
  const machine = `${cpus().length} cores of ${cpus()[0]?.model}, Node.js ${process.versions.node}`;
  return { title, date: new Date().toISOString().slice(0, 10), machine, figures: [...figures.values()] };
}

export async function compare(options: CompareOptions): Promise<void> {
  const plans = options.sections.map(
    (name) => [name, planOf(name, options.limitMinutes ?? 60, options.withoutPeers ?? false)] as const,
  );
  // Install the peers first, so that no build runs during a measurement.
  if (options.sections.some((name) => name === 'store' || (name !== 'k3s' && !options.withoutPeers))) installed();
  const directory = process.env.TRIMAST_KEEP === '1' ? undefined : mkdtempSync(join(tmpdir(), 'trimast-compare-'));
  const sections: Record<string, Section> = {};
  for (const [name, plan] of plans) {
    const section = await measure(plan, options);
    sections[name] = section;
    const file = directory ? writeReport(sections, directory) : publish(sections);
    console.log(`\n${tableOf(section)}\n\nTables and plots: ${file}\n`);
  }
}
