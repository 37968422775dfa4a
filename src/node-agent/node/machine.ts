/** The host's capacity and system information, read once at startup. */
import { readFile, statfs } from 'node:fs/promises';
import { arch, cpus, release, totalmem } from 'node:os';
import type { NodeSystemInfo } from '../../api/generated/types/core-v1.ts';
import { type HugePagePool, readHugePages } from './huge-pages.ts';
import type { Reserved } from './reserved.ts';

/** The Kubernetes release whose behaviour the agent follows. */
export const KUBELET_VERSION = 'v1.37.3';
/** Kubelet's default `maxPods`. */
export const MAX_PODS = 110;

export interface Machine {
  /** The resources that are not available to pods. If absent, nothing is reserved. */
  readonly reserved?: Reserved;
  /** Default {@link MAX_PODS}. */
  readonly maxPods?: number | undefined;
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  /** The huge page pools, if any. Their memory is included in `memoryBytes`. */
  readonly hugePages?: readonly HugePagePool[];
  readonly info: Omit<NodeSystemInfo, 'containerRuntimeVersion'>;
}

/** `dataDir` must exist: its file system is the node's ephemeral storage. */
export async function readMachine(dataDir: string): Promise<Machine> {
  const disk = await statfs(dataDir);
  const osRelease = await text('/etc/os-release');
  const architecture = arch() === 'x64' ? 'amd64' : arch();
  const swapBytes = Number(/^SwapTotal:\s+(\d+)/m.exec(await text('/proc/meminfo'))?.[1] ?? 0) * 1024;
  return {
    cpus: cpus().length,
    memoryBytes: totalmem(),
    diskBytes: disk.blocks * disk.bsize,
    hugePages: await readHugePages(),
    info: {
      architecture,
      bootID: await text('/proc/sys/kernel/random/boot_id'),
      kernelVersion: release(),
      kubeletVersion: KUBELET_VERSION,
      kubeProxyVersion: '',
      machineID: await text('/etc/machine-id'),
      operatingSystem: 'linux',
      osImage: /^PRETTY_NAME="?([^"\n]*)/m.exec(osRelease)?.[1] ?? 'Linux',
      systemUUID: await text('/sys/class/dmi/id/product_uuid'),
      runningInUserNamespace: isUserNamespace(await text('/proc/self/uid_map')),
      ...(swapBytes > 0 && { swap: { capacity: swapBytes } }),
    },
  };
}

/**
 * Whether the UID map belongs to a user namespace other than the initial one, which maps all IDs to themselves. The map
 * is empty on a kernel without user namespaces.
 */
export function isUserNamespace(uidMap: string): boolean {
  return uidMap !== '' && !/^0\s+0\s+4294967295$/.test(uidMap);
}

/** Returns the simulated capacity and system information of a hollow node. */
export function hollowMachine(name: string): Machine {
  return {
    cpus: 32,
    memoryBytes: 256 * 1024 ** 3,
    diskBytes: 1024 ** 4,
    info: {
      architecture: 'amd64',
      bootID: '',
      kernelVersion: release(),
      kubeletVersion: KUBELET_VERSION,
      kubeProxyVersion: '',
      machineID: name,
      operatingSystem: 'linux',
      osImage: 'Trimast hollow node',
      systemUUID: name,
    },
  };
}

/** Returns the file's trimmed content, or an empty string if it cannot be read, as on hosts without firmware tables. */
async function text(path: string): Promise<string> {
  return (await readFile(path, 'utf8').catch(() => '')).trim();
}
