/**
 * Starts three k3s servers with embedded etcd and without agents. k3s binds fixed ports and writes to /etc and /run, so
 * each server gets its own network and mount namespaces. Their network has no route out.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { waitFor } from '../../../e2e/support/cluster.ts';
import type { Lease } from '../../../src/api/generated/types/coordination-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import type { ClusterAccess } from '../../../src/client/kubeconfig.ts';
import type { RunningServers, Server } from './types.ts';

const startLimitMs = 180_000;
const versionLimitMs = 60_000;
/** These add-ons only deploy pods, which need a node. ServiceLB stays on, because its controller runs in the server. */
const disabledAddons = 'traefik,metrics-server,coredns,local-storage';
/** A Lease lasts whole seconds, and a process that misses its renew deadline exits with its whole server. */
const shortLeases = ['lease-duration=3s', 'renew-deadline=2s', 'retry-period=500ms'];
const tunedFlags = [
  ...['election-timeout=150', 'heartbeat-interval=30'].map((setting) => `--etcd-arg=${setting}`),
  ...['kube-controller-manager', 'kube-scheduler'].flatMap((component) =>
    shortLeases.map((setting) => `--${component}-arg=leader-elect-${setting}`),
  ),
];
/** Hides a k3s installation of the host, whose configuration could name a real datastore or kubeconfig. */
const isolate = `hostname "$1" && mount -t tmpfs none /run &&
  mount -t overlay -o "lowerdir=/etc,upperdir=$2/etc,workdir=$2/overlay" none /etc &&
  mkdir -p /etc/rancher && mount -t tmpfs none /etc/rancher &&
  { [ ! -d /var/lib/rancher ] || mount -t tmpfs none /var/lib/rancher; } && shift 2 && exec "$@"`;

export const k3sBinary = (): string | undefined => process.env.TRIMAST_K3S_BIN || undefined;

/** @throws if `binary` cannot be run */
export function k3sVersion(binary: string): string {
  const { error, status, stdout } = spawnSync(binary, ['--version'], { encoding: 'utf8', timeout: versionLimitMs });
  if (status === 0) return /v\d\S+/.exec(stdout)?.[0] ?? 'of unknown version';
  const reason = error ? `cannot be run (${(error as NodeJS.ErrnoException).code})` : 'fails with --version';
  throw new Error(`TRIMAST_K3S_BIN must be the path of a k3s binary, but ${JSON.stringify(binary)} ${reason}`);
}

export async function startK3s(binary: string, isTuned: boolean): Promise<RunningServers> {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-bench-k3s-'));
  const network = new Network();
  const children: ChildProcess[] = [];
  const stop = async () => {
    for (const child of children) if (child.kill('SIGKILL')) await once(child, 'exit');
    network.remove();
  };
  const servers: Server[] = [];
  // Every local user can reach the servers and read their arguments, and the token gives control of a root process.
  const token = randomBytes(24).toString('hex');
  try {
    for (const index of [0, 1, 2]) {
      const { name, address } = network.addHost();
      const home = join(directory, String(index));
      for (const part of ['etc', 'overlay']) mkdirSync(join(home, part), { recursive: true });
      const flags = [
        servers[0] ? `--server=${servers[0].access.server}` : '--cluster-init',
        ...['--disable-agent', `--disable=${disabledAddons}`, `--node-ip=${address}`, `--data-dir=${home}/data`],
        ...(isTuned ? tunedFlags : []),
      ];
      const inNamespaces = ['netns', 'exec', name, 'unshare', '--uts', 'sh', '-c', isolate, 'sh', `k${index}`, home];
      const log = openSync(join(home, 'log'), 'a');
      const env = { PATH: `${process.env.PATH}:/usr/lib/cni`, HOME: home, K3S_TOKEN: token };
      const child = spawn('ip', [...inNamespaces, binary, 'server', ...flags], { stdio: ['ignore', log, log], env });
      closeSync(log);
      children.push(child);
      const outcome = async () =>
        (child.exitCode ?? child.signalCode) === null ? readyAccess(address, join(home, 'data/server/tls')) : null;
      const access = await waitFor(`k3s; see ${home}/log`, outcome, startLimitMs);
      if (!access) throw new Error(`k3s exited during its start; see ${home}/log`);
      servers.push({ pid: child.pid!, access });
    }
  } catch (error) {
    await stop();
    throw error;
  }
  return {
    servers,
    controllersHost: async () => servers[await controllersIndex(servers[0]!.access)]!,
    leadsStore(server) {
      const terms = servers.map((_, index) => lastTermAsLeader(join(directory, String(index), 'log')));
      return terms[servers.indexOf(server)] === Math.max(1, ...terms);
    },
    stop: () => stop().then(() => rmSync(directory, { recursive: true, force: true })),
  };
}

async function readyAccess(address: string, tlsDirectory: string): Promise<ClusterAccess> {
  const [ca, cert, key] = ['server-ca.crt', 'client-admin.crt', 'client-admin.key'].map((file) =>
    readFileSync(join(tlsDirectory, file), 'utf8'),
  );
  const access = { server: `https://${address}:6443`, ca, cert, key, namespace: 'default' };
  const client = new HttpClient(access);
  await client.transport.send({ method: 'GET', path: '/readyz' }).finally(() => client.close());
  return access;
}

/** The holder's identity begins with its host name, which is `k` and the server's index. */
async function controllersIndex(access: ClusterAccess): Promise<number> {
  const client = new HttpClient(access);
  const key = { namespace: 'kube-system', name: 'kube-controller-manager' };
  const { spec } = await client.get<Lease>(resources.leases, key).finally(() => client.close());
  return Number(spec!.holderIdentity![1]);
}

function lastTermAsLeader(logFile: string): number {
  return Number([...readFileSync(logFile, 'utf8').matchAll(/became leader at term (\d+)/g)].at(-1)?.[1] ?? 0);
}

/** A bridge with addresses from the range that RFC 2544 reserves for benchmarks. */
class Network {
  readonly #bridge = `k3s${process.pid}`;
  readonly #prefix = `198.18.${randomInt(256)}`;
  readonly #undo: string[] = [];
  #hosts = 0;

  addHost(): { name: string; address: string } {
    const index = this.#hosts++;
    if (index === 0) {
      ip(`link add ${this.#bridge} up type bridge`);
      this.#undo.push(`link delete ${this.#bridge}`);
      ip(`address add ${this.#prefix}.1/24 dev ${this.#bridge}`);
    }
    const name = `${this.#bridge}-${index}`;
    const address = `${this.#prefix}.${10 + index}`;
    ip(`netns add ${name}`);
    this.#undo.push(`netns delete ${name}`);
    ip(`link add ${name} up master ${this.#bridge} type veth peer name eth0 netns ${name}`);
    // Deleting a namespace frees its links only later, and the next turn uses the same names.
    this.#undo.push(`link delete ${name}`);
    for (const link of ['lo', 'eth0']) ip(`-n ${name} link set ${link} up`);
    ip(`-n ${name} address add ${address}/24 dev eth0`);
    // k3s needs a default route. No host has the gateway's address.
    ip(`-n ${name} route add default via ${this.#prefix}.254`);
    return { name, address };
  }

  remove(): void {
    for (const command of this.#undo.splice(0).reverse()) ip(command);
  }
}

function ip(command: string): void {
  execFileSync('ip', command.split(' '));
}
