/** The measurements, in execution order. The list and memory measurements need the pods that an earlier one creates. */
import { HttpsTransport } from '../../src/client/https-transport.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { figure, medianFigure, namespaces, type Side } from './sides.ts';

const pods = 10_000;
const creating = `creating ${pods.toLocaleString('en')} pods`;
const gets = 5_000;
const atOnce = 8;

export interface Measure {
  readonly name: string;
  readonly unit: string;
  /**
   * The target for the ratio Trimast / Kubernetes: a minimum for rates, a maximum for times and sizes. If absent, the
   * ratio is reported but not checked.
   */
  readonly bar?: number;
  readonly better: 'more' | 'less';
  /** An absolute upper limit for Trimast's result. */
  readonly limit?: number;
  /** Runs only once, without a warm-up, for example because it leaves objects behind. */
  readonly once?: boolean;
  /** The name of a measurement that must run first. */
  readonly needs?: string;
  run(side: Side): Promise<number>;
}

export const measures: readonly Measure[] = [
  {
    name: 'pod creates, 16 connections',
    unit: 'pods/s',
    bar: 2,
    better: 'more',
    run: (side) => createPods(side, 2_000, '-namespace', namespaces.few, '-delete'),
  },
  {
    name: 'write to event, 1,000 watchers, p99',
    unit: 'ms',
    bar: 1,
    limit: 50,
    better: 'less',
    run: (side) => fanOut(side, side.kubeconfig),
  },
  {
    name: 'write to event, 1,000 watchers on one replica, p99',
    unit: 'ms',
    bar: 1,
    limit: 50,
    better: 'less',
    run: (side) => fanOut(side, side.direct),
  },
  {
    name: 'gets of one object, one connection',
    unit: 'gets/s',
    bar: 1,
    better: 'more',
    run: (side) => getsPerSecond(side.direct),
  },
  {
    name: 'gets of one object, through the load balancer',
    unit: 'gets/s',
    better: 'more',
    run: (side) => getsPerSecond(side.kubeconfig),
  },
  {
    name: creating,
    unit: 'pods/s',
    bar: 2,
    better: 'more',
    once: true,
    run: (side) => createPods(side, pods, '-namespace', namespaces.many),
  },
  {
    name: 'anonymous memory with 10,000 pods',
    unit: 'MiB',
    better: 'less',
    once: true,
    needs: creating,
    run: async (side) => side.residentMiB('anonymousMiB'),
  },
  {
    name: 'file-backed memory with 10,000 pods',
    unit: 'MiB',
    better: 'less',
    once: true,
    needs: creating,
    run: async (side) => side.residentMiB('fileMiB'),
  },
  list('list of 10,000 pods, JSON', []),
  list('list of 10,000 pods, JSON without gzip', ['-no-gzip']),
  list('list of 10,000 pods, Table', ['-table']),
  {
    name: 'list of 10,000 pods, JSON, 8 at once',
    needs: creating,
    unit: 'ms',
    bar: 0.5,
    better: 'less',
    run: async (side) => medianFigure(await manyLists(side, 3), /p50 ([\d.]+) ms/),
  },
  {
    name: 'list of 10,000 pods, Table, 8 at once',
    needs: creating,
    unit: 'ms',
    bar: 0.5,
    better: 'less',
    run: async (side) => medianFigure(await manyLists(side, 3, '-table'), /p50 ([\d.]+) ms/),
  },
  {
    name: 'extra memory of 8 such lists at once, JSON and Table',
    needs: creating,
    unit: 'MiB',
    limit: 64,
    better: 'less',
    run: (side) =>
      side.extraMiB(async () => {
        await manyLists(side, 2);
        await manyLists(side, 2, '-table');
      }),
  },
];

async function createPods(side: Side, count: number, ...flags: string[]): Promise<number> {
  const args = ['-n', String(count), '-concurrency', '16', '-http1', '-scheduler-name', 'none', ...flags];
  const output = await side.client('kube-pod-create', args);
  if (figure(output, /create concurrency .* (\d+) failed/) > 0) throw new Error(`creates failed:\n${output}`);
  return figure(output, /create concurrency \d+: ([\d.]+) pods\/s/);
}

/**
 * Returns the p99 delay in milliseconds from a write to its event at 1,000 watchers. The client program fails if any
 * watch closes early.
 */
async function fanOut(side: Side, kubeconfig: string): Promise<number> {
  const args = ['-watchers', '1000', '-writes', '30', '-namespace', namespaces.few];
  return figure(await side.client('kube-watch-fanout', args, kubeconfig), /write to event.*p99 ([\d.]+) ms/);
}

const podsPath = `/api/v1/namespaces/${namespaces.many}/pods`;

function list(name: string, flags: readonly string[]): Measure {
  return {
    name,
    needs: creating,
    unit: 'ms',
    bar: 0.5,
    better: 'less',
    run: async (side) =>
      figure(
        await side.client('kube-list-latency', ['-runs', '7', '-path', podsPath, ...flags]),
        // Matches only a complete list, because a shorter one would not be comparable.
        new RegExp(`, ${pods} entries.*p50 ([\\d.]+) ms`),
      ),
  };
}

function manyLists(side: Side, runs: number, ...flags: string[]): Promise<string[]> {
  const args = ['-runs', String(runs), '-path', podsPath, ...flags];
  return Promise.all(Array.from({ length: atOnce }, () => side.client('kube-list-latency', args)));
}

async function getsPerSecond(kubeconfig: string): Promise<number> {
  const transport = new HttpsTransport(loadKubeconfig(kubeconfig));
  try {
    const get = () => transport.send({ method: 'GET', path: '/api/v1/namespaces/kube-system?resourceVersion=0' });
    for (let i = 0; i < 200; i++) await get();
    const startedMs = performance.now();
    for (let i = 0; i < gets; i++) await get();
    return (gets * 1_000) / (performance.now() - startedMs);
  } finally {
    transport.close();
  }
}
