/**
 * Creates and removes pod cgroups, in v1 and v2. The runtime manages the container cgroups below them. When a pod is
 * removed, any leftover container cgroups are removed with it.
 */
import { mkdir, readdir, readFile, rmdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { podRequests } from '../../api/meta/pod-resources.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { type HugePagePool, hugePageLimits } from '../node/huge-pages.ts';
import { CPU_PERIOD_US, cpuShares, podQos } from '../pod/qos.ts';
import type { WantedPod } from '../pod/types.ts';
import { countCgroupChange } from '../stats/agent-metrics.ts';
import {
  type CgroupLimits,
  classCgroup,
  cpuWeight,
  largerLimits,
  podCgroup,
  podLimitsOf,
  podOfCgroup,
  podsCgroup,
} from './cgroup-plan.ts';
import { type CgroupUsage, readCgroupUsage, readMachineCpuNs } from './usage.ts';

export interface PodCgroups {
  /** Returns the cgroup parent to pass to the runtime for the pod's sandbox. */
  parentOf(pod: WantedPod): string;
  /** Creates the pod's cgroup and sets its limits from the pod's allocated resources. @throws Error */
  apply(pod: WantedPod): Promise<void>;
  /**
   * Like {@link apply}, but keeps the larger of each previous and new limit. A later `apply` lowers them. After an
   * agent restart, only the previous memory limit is known. @throws Error
   */
  widen(pod: WantedPod): Promise<void>;
  /** Kills the remaining processes in the pod's cgroup and removes it. @throws Error when it cannot be removed yet. */
  remove(podUid: string): Promise<void>;
  /** Returns the UIDs of the pods that have a cgroup. */
  list(): Promise<string[]>;
  /**
   * Returns the usage of the pod, or of one of its containers or its sandbox. Undefined if the cgroup or one of its
   * required files does not exist.
   */
  usage(pod: WantedPod, containerId?: string): Promise<CgroupUsage | undefined>;
  /** Returns the pod's number of processes and threads, and their limit. Undefined if it has no limit or no cgroup. */
  processes(pod: WantedPod): Promise<{ readonly current: number; readonly limit: number } | undefined>;
  /**
   * Returns the kernel's memory limit for the pod or one of its containers. Undefined if there is no limit or it cannot
   * be read.
   */
  memoryLimit(pod: WantedPod, containerId?: string): Promise<number | undefined>;
  /** Returns the cgroup directory under which all processes of the pod are listed. */
  folderOf(pod: WantedPod): string;
  firstProcess(pod: WantedPod, containerId: string): Promise<number | undefined>;
  machineCpuNs(): Promise<number>;
}

export interface CgroupsOptions {
  /** The parent cgroup of all pods on this node. Begins with a slash. */
  readonly parent: string;
  /** The maximum number of processes and threads per pod, or 0 for no limit. */
  readonly podPidsLimit: number;
  readonly nodeCpuMilli: number;
  readonly hugePages?: readonly HugePagePool[];
  /** A pod with exclusive CPUs gets no CPU quota. */
  readonly hasExclusiveCpus?: (podUid: string) => boolean;
  /** Whether the memory limit on all pods is left as it is, because its owner is elsewhere. Otherwise it is lifted. */
  readonly keepsMemoryLimit?: boolean;
  /** The mount point of the cgroup file system. Default /sys/fs/cgroup. */
  readonly root?: string;
}

/** The v1 hierarchies in which the agent sets limits. The runtime also creates directories in others. */
const LIMITED = ['cpu', 'memory', 'pids', 'hugetlb'] as const;
const V2_CONTROLLERS = ['cpuset', 'cpu', 'io', 'memory', 'pids', 'hugetlb'];
/** A killed process takes a moment to leave its cgroup, so removal is retried. */
const REMOVE_TRIES = 20;
const REMOVE_PAUSE_MS = 25;

export async function createCgroups(options: CgroupsOptions): Promise<PodCgroups> {
  const root = options.root ?? '/sys/fs/cgroup';
  const isV2 = await exists(join(root, 'cgroup.controllers'));
  const cgroups = new Cgroups(options, root, isV2);
  await cgroups.start();
  return cgroups;
}

class Cgroups implements PodCgroups {
  readonly #options: CgroupsOptions;
  readonly #root: string;
  readonly #isV2: boolean;
  readonly #applied = new Map<
    string,
    { readonly folder: string; readonly limits: CgroupLimits; burstableMilli: number }
  >();
  #burstableShares = 0;

  constructor(options: CgroupsOptions, root: string, isV2: boolean) {
    this.#options = options;
    this.#root = root;
    this.#isV2 = isV2;
  }

  async start(): Promise<void> {
    const { parent, nodeCpuMilli } = this.#options;
    const none = { cpuQuotaUs: 0, memoryBytes: 0, pids: 0 };
    if (this.#isV2) await this.#delegateDownTo(parent);
    const memoryBytes = (this.#options.keepsMemoryLimit && (await this.#memoryLimitOf(podsCgroup(parent)))) || 0;
    await this.#create(podsCgroup(parent), { ...none, memoryBytes, cpuShares: cpuShares(nodeCpuMilli) });
    await this.#create(classCgroup(parent, 'Burstable'), { ...none, cpuShares: cpuShares(0) });
    await this.#create(classCgroup(parent, 'BestEffort'), { ...none, cpuShares: cpuShares(0) });
  }

  parentOf(pod: WantedPod): string {
    return podCgroup(this.#options.parent, pod);
  }

  async apply(pod: WantedPod): Promise<void> {
    await this.#set(pod, this.#limitsOf(pod));
  }

  async widen(pod: WantedPod): Promise<void> {
    const wanted = this.#limitsOf(pod);
    // If a previous agent process started the pod, its current memory limit has to be read from the kernel.
    const before = this.#applied.get(pod.metadata.uid)?.limits ?? {
      ...wanted,
      memoryBytes: (await this.memoryLimit(pod)) ?? 0,
    };
    await this.#set(pod, largerLimits(before, wanted));
  }

  async remove(podUid: string): Promise<void> {
    for (const folder of await this.#foldersOf(podUid)) await countCgroupChange('destroy', this.#removeTree(folder));
    this.#applied.delete(podUid);
    await this.#shareBurstable();
  }

  async list(): Promise<string[]> {
    const uids = new Set<string>();
    for (const base of this.#bases()) {
      for (const name of await namesIn(base)) {
        const uid = podOfCgroup(name);
        if (uid !== undefined) uids.add(uid);
      }
    }
    return [...uids];
  }

  async usage(pod: WantedPod, containerId?: string): Promise<CgroupUsage | undefined> {
    const folder = containerId === undefined ? this.parentOf(pod) : join(this.parentOf(pod), containerId);
    return readCgroupUsage(this.#root, this.#isV2, folder);
  }

  async processes(pod: WantedPod): Promise<{ current: number; limit: number } | undefined> {
    const { podPidsLimit: limit } = this.#options;
    if (limit === 0) return undefined;
    const path = join(this.#root, this.#isV2 ? '' : 'pids', this.parentOf(pod), 'pids.current');
    const text = await readFile(path, 'utf8').catch(() => undefined);
    return text === undefined ? undefined : { current: Number(text), limit };
  }

  memoryLimit(pod: WantedPod, containerId = ''): Promise<number | undefined> {
    return this.#memoryLimitOf(join(this.parentOf(pod), containerId));
  }

  async #memoryLimitOf(folder: string): Promise<number | undefined> {
    const path = this.#isV2 ? join(folder, 'memory.max') : join('memory', folder, 'memory.limit_in_bytes');
    const limit = Number((await readFile(join(this.#root, path), 'utf8').catch(() => 'max')).trim());
    return Number.isSafeInteger(limit) ? limit : undefined;
  }

  folderOf(pod: WantedPod): string {
    return join(this.#root, this.#isV2 ? '' : 'pids', this.parentOf(pod));
  }

  async firstProcess(pod: WantedPod, containerId: string): Promise<number | undefined> {
    const path = join(this.folderOf(pod), containerId, 'cgroup.procs');
    const [first = ''] = (await readFile(path, 'utf8').catch(() => '')).split('\n');
    return first === '' ? undefined : Number(first);
  }

  machineCpuNs(): Promise<number> {
    return readMachineCpuNs(this.#root, this.#isV2);
  }

  #limitsOf(pod: WantedPod): CgroupLimits {
    const limits = podLimitsOf(pod, this.#options.podPidsLimit);
    return this.#options.hasExclusiveCpus?.(pod.metadata.uid) ? { ...limits, cpuQuotaUs: 0 } : limits;
  }

  async #set(pod: WantedPod, limits: CgroupLimits): Promise<void> {
    const folder = this.parentOf(pod);
    const { uid } = pod.metadata;
    const before = this.#applied.get(uid);
    if (before && JSON.stringify(before.limits) === JSON.stringify(limits)) return;
    const isNew = !before && !(await exists(this.folderOf(pod)));
    await countCgroupChange('update', this.#create(folder, limits));
    if (!before) await this.#limitHugePages(pod, isNew);
    const burstableMilli = podQos(pod) === 'Burstable' ? (podRequests(pod.spec).get('cpu') ?? 0) : 0;
    this.#applied.set(uid, { folder, limits, burstableMilli });
    await this.#shareBurstable();
  }

  /**
   * Sets the pod's huge page limits. A pod that already has a cgroup and requests no huge pages is skipped, because an
   * agent version without these limits may have let it allocate some.
   */
  async #limitHugePages(pod: WantedPod, isNew: boolean): Promise<void> {
    const limits = Object.entries(hugePageLimits(this.#options.hugePages ?? [], podRequests(pod.spec)));
    if (!isNew && limits.every(([, bytes]) => bytes === 0)) return;
    const folder = join(this.#root, this.#isV2 ? '' : 'hugetlb', this.parentOf(pod));
    const file = this.#isV2 ? 'max' : 'limit_in_bytes';
    for (const [size, bytes] of limits) {
      await write(join(folder, `hugetlb.${size}.${file}`), bytes);
      // Limits reservations too, so that exceeding the limit makes mmap fail instead of raising SIGBUS on a later
      // access.
      await write(join(folder, `hugetlb.${size}.rsvd.${file}`), bytes);
    }
  }

  async #shareBurstable(): Promise<void> {
    let milli = 0;
    for (const { burstableMilli } of this.#applied.values()) milli += burstableMilli;
    const shares = cpuShares(milli);
    if (shares === this.#burstableShares) return;
    this.#burstableShares = shares;
    await this.#writeShares(classCgroup(this.#options.parent, 'Burstable'), shares);
  }

  async #create(folder: string, limits: CgroupLimits): Promise<void> {
    if (this.#isV2) await this.#createV2(folder, limits);
    else await this.#createV1(folder, limits);
  }

  async #createV1(folder: string, limits: CgroupLimits): Promise<void> {
    for (const controller of LIMITED) {
      // Skips controllers that are not mounted. systemd leaves an empty, read-only directory for each of them.
      if (!(await exists(join(this.#root, controller, 'cgroup.procs')))) continue;
      await mkdir(join(this.#root, controller, folder), { recursive: true });
    }
    await this.#writeShares(folder, limits.cpuShares);
    const cpu = join(this.#root, 'cpu', folder);
    await write(join(cpu, 'cpu.cfs_period_us'), CPU_PERIOD_US);
    await write(join(cpu, 'cpu.cfs_quota_us'), limits.cpuQuotaUs === 0 ? -1 : limits.cpuQuotaUs);
    const memory = join(this.#root, 'memory', folder);
    await write(join(memory, 'memory.limit_in_bytes'), limits.memoryBytes === 0 ? -1 : limits.memoryBytes);
    await write(join(this.#root, 'pids', folder, 'pids.max'), limits.pids === 0 ? 'max' : limits.pids);
  }

  async #createV2(folder: string, limits: CgroupLimits): Promise<void> {
    const path = join(this.#root, folder);
    const missing: string[] = [];
    for (let at = path; at.length > this.#root.length && !(await exists(at)); at = dirname(at)) missing.unshift(at);
    for (const made of missing) {
      await this.#delegate(dirname(made));
      await mkdir(made, { recursive: true });
    }
    await this.#delegate(path);
    await this.#writeShares(folder, limits.cpuShares);
    await write(join(path, 'cpu.max'), `${limits.cpuQuotaUs === 0 ? 'max' : limits.cpuQuotaUs} ${CPU_PERIOD_US}`);
    await write(join(path, 'memory.max'), limits.memoryBytes === 0 ? 'max' : limits.memoryBytes);
    await write(join(path, 'pids.max'), limits.pids === 0 ? 'max' : limits.pids);
  }

  /**
   * Enables the controllers in each existing cgroup from the root down to `folder`. These cgroups may have been created
   * with fewer controllers than this agent uses.
   */
  async #delegateDownTo(folder: string): Promise<void> {
    if (folder !== dirname(folder)) await this.#delegateDownTo(dirname(folder));
    if (await exists(join(this.#root, folder))) await this.#delegate(join(this.#root, folder));
  }

  /** Enables those of `V2_CONTROLLERS` that are available, for the child cgroups of `path`. */
  async #delegate(path: string): Promise<void> {
    const there = (await readFile(join(path, 'cgroup.controllers'), 'utf8')).trim().split(' ');
    const enabled = V2_CONTROLLERS.filter((name) => there.includes(name)).map((name) => `+${name}`);
    await write(join(path, 'cgroup.subtree_control'), enabled.join(' '));
  }

  async #writeShares(folder: string, shares: number): Promise<void> {
    if (this.#isV2) await write(join(this.#root, folder, 'cpu.weight'), cpuWeight(shares));
    else await write(join(this.#root, 'cpu', folder, 'cpu.shares'), shares);
  }

  /** Yields the directories that contain pod cgroups, in every hierarchy. */
  *#bases(): Iterable<string> {
    const { parent } = this.#options;
    const roots = this.#isV2 ? [this.#root] : V1_TREES.map((name) => join(this.#root, name));
    for (const root of roots) {
      yield join(root, podsCgroup(parent));
      yield join(root, classCgroup(parent, 'Burstable'));
      yield join(root, classCgroup(parent, 'BestEffort'));
    }
  }

  async #foldersOf(podUid: string): Promise<string[]> {
    const found: string[] = [];
    for (const base of this.#bases()) {
      for (const name of await namesIn(base)) if (podOfCgroup(name) === podUid) found.push(join(base, name));
    }
    return found;
  }

  async #removeTree(folder: string): Promise<void> {
    for (const name of await namesIn(folder)) await this.#removeTree(join(folder, name));
    for (let attempt = 1; ; attempt++) {
      await killAll(folder);
      try {
        await rmdir(folder);
        return;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'ENOENT') return;
        if (code !== 'EBUSY' || attempt >= REMOVE_TRIES) throw error;
      }
      await sleep(REMOVE_PAUSE_MS);
    }
  }
}

/** The v1 hierarchies in which the runtime may create directories. */
const V1_TREES = [
  'cpu',
  'cpuacct',
  'cpu,cpuacct',
  'cpuset',
  'memory',
  'pids',
  'blkio',
  'devices',
  'freezer',
  'hugetlb',
  'net_cls',
  'net_prio',
  'perf_event',
  'rdma',
  'misc',
  'systemd',
  'unified',
];

async function killAll(folder: string): Promise<void> {
  const text = await readFile(join(folder, 'cgroup.procs'), 'utf8').catch(() => '');
  for (const pid of text.split('\n').filter((line) => Number(line) > 1)) {
    try {
      process.kill(Number(pid), 'SIGKILL');
    } catch {
      // The process has already exited.
    }
  }
}

async function write(path: string, value: number | string): Promise<void> {
  try {
    await writeFile(path, String(value), { flag: 'r+' });
  } catch (error) {
    // The file is missing if, for example, the host lacks this controller. The limit is then skipped.
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

async function exists(path: string): Promise<boolean> {
  return (await stat(path).catch(() => undefined)) !== undefined;
}

async function namesIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}
