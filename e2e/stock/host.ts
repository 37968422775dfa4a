/**
 * Creates and removes the host of a stock node on this machine: a network namespace on the cluster's bridge, and its
 * own cgroups. Removal also cleans up the processes, mounts and network namespaces of its pods.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { pause, processesWith } from './programs.ts';

const run = promisify(execFile);
const cgroupRoot = '/sys/fs/cgroup';
const namespaceDir = '/run/netns';

export interface Host {
  readonly namespace: string;
  /** The name of the veth link on the machine's side, at most 15 characters. */
  readonly link: string;
  readonly address: string;
  readonly cgroup: string;
}

export async function ip(...args: string[]): Promise<void> {
  await run('ip', args);
}

export const namespacePath = (namespace: string) => join(namespaceDir, namespace);

export async function makeHost(host: Host, bridge: string, gateway: string): Promise<void> {
  for (const hierarchy of hierarchies()) makeCgroup(hierarchy, host.cgroup);
  const { namespace, link } = host;
  if (existsSync(namespacePath(namespace))) return;
  await ip('netns', 'add', namespace);
  await ip('link', 'add', link, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', namespace);
  await ip('link', 'set', link, 'master', bridge, 'up');
  await ip('-n', namespace, 'address', 'add', `${host.address}/24`, 'dev', 'eth0');
  await ip('-n', namespace, 'link', 'set', 'eth0', 'up');
  await ip('-n', namespace, 'link', 'set', 'lo', 'up');
  await ip('-n', namespace, 'route', 'add', 'default', 'via', gateway);
  const settings = ['net.ipv4.ip_forward=1', 'net.ipv4.conf.all.rp_filter=0'];
  await run('nsenter', [`--net=${namespacePath(namespace)}`, 'sysctl', '-qw', ...settings]);
}

/**
 * Kills the processes of the host's pods and runtime, unmounts everything under `dir`, and removes the host. Its
 * containerd must already be stopped.
 */
export async function removeHost(host: Host, dir: string, socket: string): Promise<void> {
  const cgroups = hierarchies().map((hierarchy) => join(hierarchy, host.cgroup));
  const podNamespaces = namespacesOf(cgroups.flatMap(processesIn));
  for (let round = 0; round < 100; round++) {
    const left = [...processesWith(socket), ...cgroups.flatMap(processesIn)];
    for (const pid of new Set(left)) kill(pid);
    if (left.length === 0) break;
    await pause(100);
  }
  await unmountBelow(dir);
  for (const cgroup of cgroups) removeTree(cgroup);
  // Deletes the link explicitly, because deleting its namespace removes it only after a delay.
  if (existsSync(`/sys/class/net/${host.link}`)) await ip('link', 'delete', host.link);
  for (const name of [...podNamespaces, host.namespace]) {
    if (existsSync(namespacePath(name))) await ip('netns', 'delete', name);
  }
}

function hierarchies(): string[] {
  const nested = subfolders(cgroupRoot).filter((path) => existsSync(join(path, 'tasks')));
  return nested.length > 0 ? nested : [cgroupRoot];
}

function makeCgroup(hierarchy: string, name: string): void {
  const folder = join(hierarchy, name);
  mkdirSync(folder, { recursive: true });
  // Copies the parent's cpuset, because a new cgroup v1 cpuset has no CPUs and no process could join it.
  for (const file of ['cpuset.cpus', 'cpuset.mems']) {
    if (existsSync(join(hierarchy, file)) && existsSync(join(hierarchy, 'tasks')))
      writeFileSync(join(folder, file), readFileSync(join(hierarchy, file)));
  }
}

function processesIn(cgroup: string): number[] {
  if (!existsSync(cgroup)) return [];
  const here = readFileSync(join(cgroup, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean).map(Number);
  return [...here, ...subfolders(cgroup).flatMap(processesIn)];
}

/** Returns the names of the network namespaces that CNI created for these processes. */
function namespacesOf(pids: readonly number[]): string[] {
  const inodes = new Set(pids.map((pid) => inodeOf(`/proc/${pid}/ns/net`)));
  inodes.delete(undefined);
  return readdirSync(namespaceDir).filter(
    (name) => name.startsWith('cni-') && inodes.has(inodeOf(join(namespaceDir, name))),
  );
}

function inodeOf(path: string): number | undefined {
  try {
    return statSync(path).ino;
  } catch {
    return undefined;
  }
}

async function unmountBelow(dir: string): Promise<void> {
  const points = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((point) => point.startsWith(`${dir}/`));
  for (const point of points.reverse()) await run('umount', ['--lazy', point]);
}

function removeTree(cgroup: string): void {
  if (!existsSync(cgroup)) return;
  for (const child of subfolders(cgroup)) removeTree(child);
  rmdirSync(cgroup);
}

function subfolders(path: string): string[] {
  const entries = readdirSync(path, { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map((entry) => join(path, entry.name));
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
