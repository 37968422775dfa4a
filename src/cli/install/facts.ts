/** The facts about this host, read once before anything is changed. `preflight-rules.ts` checks them. */
import { existsSync, readFileSync, statfsSync } from 'node:fs';
import { createServer } from 'node:net';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import { at, machinePorts } from '../../server/join/machine-ports.ts';
import { listeningAt } from '../../server/listening.ts';
import { stockCniDirectory } from '../host/cni-plugins.ts';
import { findProgram } from '../host/detect-runtime.ts';
import { occupiedRanges } from '../host/namespaces.ts';
import { type OwnAddress, ownAddresses } from './addresses.ts';
import type { MachinePaths } from './machine-paths.ts';
import { usesDnf } from './preflight-rules.ts';

export interface MachineFacts {
  readonly platform: string;
  readonly isRoot: boolean;
  readonly hostName: string;
  readonly addresses: readonly OwnAddress[];
  /** The IPv4 ranges that the host's addresses and routes cover. Empty if `ip` is not installed. */
  readonly occupied: readonly string[];
  readonly isMaster: boolean;
  readonly isWorker: boolean;
  /** The free space of the file system that holds, or will hold, the state directory. */
  readonly freeBytes: number;
  readonly stateDir: string;
  /** Maps each missing program to the Debian package that provides it. */
  readonly missing: Readonly<Record<string, string>>;
  /** Whether the host installs packages with dnf, as RHEL and Fedora do. */
  readonly hasDnf?: boolean;
}

/** The programs that a worker needs on PATH, with their Debian packages. The CNI plugins are checked separately. */
const workerPrograms = {
  containerd: 'containerd',
  runc: 'runc',
  nft: 'nftables',
  ip: 'iproute2',
  nsenter: 'util-linux',
  flock: 'util-linux',
  mount: 'mount',
  conntrack: 'conntrack',
} as const;

export const cniBinDir = (): string => stockCniDirectory();

export async function readFacts(paths: MachinePaths): Promise<MachineFacts> {
  const isRoot = process.getuid?.() === 0;
  return {
    platform: process.platform,
    isRoot,
    hostName: hostname(),
    addresses: ownAddresses(),
    occupied: findProgram('ip') ? await occupiedRanges() : [],
    // Both are false for a non-root user, who cannot read the configuration directory and is told to use root first.
    isMaster: isRoot && paths.isMaster,
    isWorker: isRoot && paths.isWorker,
    freeBytes: freeBytes(paths.stateDir),
    stateDir: paths.stateDir,
    missing: missingPrograms(),
    hasDnf: usesDnf(findProgram),
  };
}

function missingPrograms(): Record<string, string> {
  const missing: Record<string, string> = {};
  for (const [program, debian] of Object.entries(workerPrograms)) if (!findProgram(program)) missing[program] = debian;
  if (!existsSync(`${cniBinDir()}/ptp`)) missing['the CNI plugins'] = 'containernetworking-plugins';
  return missing;
}

function freeBytes(folder: string): number {
  if (!existsSync(folder)) return freeBytes(dirname(folder));
  const { bavail, bsize } = statfsSync(folder);
  return bavail * bsize;
}

/**
 * Returns the ports that cannot be bound, usually because they are in use. `listen` is the master's listen address, as
 * in its configuration.
 */
export async function busyPorts(address: string, ports: readonly number[], listen: string): Promise<number[]> {
  const found = await Promise.all(
    ports.map(async (port) => {
      const { host } = listeningAt(port === machinePorts.agent ? address : listen, at(address, port));
      return (await canListen(host, port)) ? [] : [port];
    }),
  );
  return found.flat();
}

function canListen(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

export function readMachineId(): string {
  try {
    return readFileSync('/etc/machine-id', 'utf8').trim();
  } catch {
    return '';
  }
}
