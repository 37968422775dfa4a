/**
 * Runs the stock kube-controller-manager and kube-scheduler against a cluster created with `--disable
 * scheduler,controllers`.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { freePort } from '../../src/lib/testing/free-port.ts';
import type { Cluster } from './cluster.ts';

const programs = ['kube-controller-manager', 'kube-scheduler'] as const;

/** Finds a directory with both programs: `TRIMAST_KUBERNETES_BIN`, or else one on PATH. */
export function findStockComponents(): string | undefined {
  const folders = [process.env.TRIMAST_KUBERNETES_BIN ?? '', ...(process.env.PATH ?? '').split(delimiter)];
  return folders.find((folder) => folder !== '' && programs.every((name) => existsSync(join(folder, name))));
}

export interface StockComponents {
  /** Returns the errors and panics that the two programs have logged. */
  errors(): string[];
  /** Whether neither program has exited with an exit code. A program that a signal killed is not detected. */
  running(): boolean;
  stop(): Promise<void>;
}

export async function startStockComponents(folder: string, cluster: Cluster): Promise<StockComponents> {
  const children: ChildProcess[] = [];
  const logs = programs.map((name) => join(cluster.dir, `${name}.log`));
  for (const [index, name] of programs.entries()) {
    const flags = await stockFlags(name, cluster);
    const log = openSync(logs[index]!, 'a');
    children.push(spawn(join(folder, name), flags, { stdio: ['ignore', log, log] }));
    closeSync(log);
  }
  return {
    errors: () =>
      logs.flatMap((log) =>
        readFileSync(log, 'utf8')
          .split('\n')
          .filter((line) => /^E\d|panic/.test(line)),
      ),
    running: () => children.every(({ exitCode }) => exitCode === null),
    async stop() {
      await Promise.all(
        children.map(async (child) => {
          if (child.exitCode !== null) return;
          const exited = new Promise((resolve) => child.once('exit', resolve));
          child.kill('SIGKILL');
          await exited;
        }),
      );
    },
  };
}

/** Issues the program's certificate and returns its flags. */
export async function stockFlags(name: (typeof programs)[number], cluster: Cluster): Promise<string[]> {
  const pki = join(cluster.dir, 'pki');
  const network = networkOf(cluster);
  const kubeconfig = await stockKubeconfig(`system:${name}`, cluster);
  const flags = [
    `--kubeconfig=${kubeconfig}`,
    `--authentication-kubeconfig=${kubeconfig}`,
    `--authorization-kubeconfig=${kubeconfig}`,
    '--bind-address=127.0.0.1',
    `--secure-port=${await freePort('127.0.0.1')}`,
    // Only one instance of each program runs. With leader election, a stall on a busy machine would make the program
    // lose its lease and exit.
    '--leader-elect=false',
  ];
  if (name !== 'kube-controller-manager') return flags;
  const [ca, caKey] = [join(pki, 'ca.crt'), join(pki, 'ca.key')];
  return [
    ...flags,
    ...['--allocate-node-cidrs=true', `--cluster-cidr=${network.podCidr}`],
    ...[`--node-cidr-mask-size=${network.nodeCidrMaskSize}`, `--service-cluster-ip-range=${network.serviceCidr}`],
    ...[`--client-ca-file=${ca}`, `--cluster-signing-cert-file=${ca}`, `--cluster-signing-key-file=${caKey}`],
    ...['--controllers=*,bootstrapsigner,tokencleaner', `--root-ca-file=${ca}`],
    ...[`--service-account-private-key-file=${join(pki, 'service-account.key')}`],
    '--use-service-account-credentials=true',
  ];
}

/** Issues a certificate for the user, and returns the path of its kubeconfig. */
export async function stockKubeconfig(user: string, cluster: Cluster): Promise<string> {
  const pki = join(cluster.dir, 'pki');
  await cluster.must('pki', 'issue-user', user, '--pki', pki, '--server', await serverOf(cluster));
  return join(pki, `${user.replace(':', '-')}.kubeconfig`);
}

export async function serverOf(cluster: Cluster): Promise<string> {
  const { address, ports } = (await cluster.status()).members.find(({ kind }) => kind === 'lb')!;
  return `https://${address}:${ports.api}`;
}

export interface ClusterNetwork {
  readonly hostCidr: string;
  readonly bridge: string;
  readonly podCidr: string;
  readonly nodeCidrMaskSize: number;
  readonly serviceCidr: string;
  readonly clusterDomain: string;
}

export function networkOf(cluster: Cluster): ClusterNetwork {
  return JSON.parse(readFileSync(join(cluster.dir, 'cluster.json'), 'utf8')).network;
}
