/**
 * Collects the resource usage of this node, its pods and their containers. CPU rates need two samples, which are taken
 * every {@link SAMPLE_INTERVAL_MS} as long as stats are being requested. Directories are walked for disk usage only on
 * request, and at most once per {@link DISK_INTERVAL_MS}.
 */
import { join } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';
import type { PodCgroups } from '../cgroups/cgroups.ts';
import type { CgroupUsage } from '../cgroups/usage.ts';
import type { PodUsage } from '../eviction/rank.ts';
import { containerLogPath } from '../pod/container-spec.ts';
import { rfc3339 } from '../pod/status.ts';
import type { WantedPod } from '../pod/types.ts';
import type { RuntimeContainer, Sandbox } from '../runtime/runtime.ts';
import type { PodStorage } from '../volumes/pod-storage.ts';
import type { MeasuredContainer } from './cadvisor.ts';
import { type ClaimUsage, ClaimVolumes } from './claim-usage.ts';
import { type DiskUsage, diskUsage, fileSystemUsage } from './disk-usage.ts';
import { readPressure, withPressure } from './pressure.ts';
import { readInterfaces, readMachineMemory, readMachineSwap, readProcesses } from './proc.ts';
import type {
  ContainerStats,
  CpuStats,
  FsStats,
  InterfaceStats,
  MemoryStats,
  NetworkStats,
  PodStats,
  Summary,
  VolumeStats,
} from './summary.ts';

const SAMPLE_INTERVAL_MS = 15_000;
/** A request that has to start the sampling waits this long for the second sample. */
const FIRST_INTERVAL_MS = 1_000;
/** Sampling stops after this long without a request. */
const IDLE_AFTER_MS = 300_000;
const DISK_INTERVAL_MS = 30_000;
const LAYERS_GOOD_FOR_MS = 3_000;

export interface SampledPod {
  readonly pod: WantedPod;
  readonly sandbox: Sandbox | undefined;
  /** The running containers. */
  readonly containers: readonly RuntimeContainer[];
  readonly startedAtMs: number;
}

export interface CollectorOptions {
  readonly nodeName: string;
  readonly bootedAtMs: number;
  readonly cgroups: PodCgroups;
  readonly storage: PodStorage;
  readonly dataDir: string;
  readonly pods: () => Iterable<SampledPod>;
  /** Returns the file system that holds images and writable layers. */
  readonly imageFileSystem: () => Promise<{ readonly path: string; readonly usedBytes: number }>;
  /** Returns the disk usage of running containers' writable layers, by container ID. */
  readonly writableLayers: () => Promise<ReadonlyMap<string, DiskUsage>>;
  readonly clock: Clock;
}

interface Sample {
  readonly atMs: number;
  readonly cpuNs: ReadonlyMap<string, number>;
}

export class StatsCollector {
  readonly #options: CollectorOptions;
  #before: Sample | undefined;
  #last: Sample | undefined;
  #requestedAtMs = 0;
  #cancelTimer: (() => void) | undefined;
  #starting: Promise<void> | undefined;
  #layers: { readonly atMs: number; readonly usages: Promise<ReadonlyMap<string, DiskUsage>> } | undefined;
  #stopped = false;
  readonly #claims: ClaimVolumes;
  readonly #disk = new Map<string, { readonly atMs: number; readonly usage: DiskUsage }>();

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#claims = new ClaimVolumes(options.clock);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelTimer?.();
  }

  /** Omits disk, volume, network and pressure (PSI) stats if `onlyCpuAndMemory` is set. */
  async summary(onlyCpuAndMemory: boolean): Promise<Summary> {
    await this.#begin();
    const { pods, storage, writableLayers } = this.#options;
    const layers = onlyCpuAndMemory ? new Map<string, DiskUsage>() : await writableLayers().catch(() => new Map());
    const samples = [...pods()];
    const found: PodStats[] = [];
    for (const sampled of samples) {
      const plain = await this.#pod(sampled, onlyCpuAndMemory ? undefined : { storage, layers });
      if (!plain) continue;
      const claims = onlyCpuAndMemory ? [] : await this.#claimsOf(sampled.pod);
      const time = rfc3339(this.#options.clock.nowMs());
      const stats = onlyCpuAndMemory ? plain : await this.#withPressure(sampled, plain, time);
      found.push(
        claims.length === 0
          ? stats
          : { ...stats, volume: [...(stats.volume ?? []), ...claims.map((one) => claimStats(one, time))] },
      );
    }
    this.#forgetDisks(samples);
    return { node: await this.#node(onlyCpuAndMemory), pods: found };
  }

  async #withPressure({ pod, containers }: SampledPod, stats: PodStats, time: string): Promise<PodStats> {
    const folder = this.#options.cgroups.folderOf(pod);
    const own = stats.containers.map(async (container) => {
      const { id } = containers.find(({ name }) => name === container.name)!;
      return withPressure(container, await readPressure(join(folder, id)), time);
    });
    return withPressure({ ...stats, containers: await Promise.all(own) }, await readPressure(folder), time);
  }

  /** Returns the current cgroup usage of every running container and its pod. */
  async measured(): Promise<MeasuredContainer[]> {
    const { pods, cgroups } = this.#options;
    const found: MeasuredContainer[] = [];
    for (const { pod, containers, startedAtMs } of pods()) {
      const { namespace, name, uid } = pod.metadata;
      const cgroup = cgroups.parentOf(pod);
      const whole = await cgroups.usage(pod);
      const common = { namespace, pod: name };
      if (whole) found.push({ ...common, container: '', image: '', id: uid, cgroup, startedAtMs, usage: whole });
      for (const { id, image, name: container, startedAtMs } of containers) {
        const usage = await cgroups.usage(pod, id);
        if (usage) found.push({ ...common, container, image, id, cgroup: `${cgroup}/${id}`, startedAtMs, usage });
      }
    }
    return found;
  }

  /** Returns the state of the running pods' claims. Omits volumes that do not respond in time or provide no state. */
  async claims(): Promise<ClaimUsage[]> {
    return (await Promise.all([...this.#options.pods()].map(({ pod }) => this.#claimsOf(pod)))).flat();
  }

  async #claimsOf(pod: WantedPod): Promise<(ClaimUsage & { readonly volume: string })[]> {
    const { storage } = this.#options;
    const { namespace, uid } = pod.metadata;
    const asked = storage.claims(pod).map(async ({ name: claim, volume, place }) => {
      const state = await this.#claims.state(place, () => storage.driverState(uid, volume));
      return state ? [{ namespace, claim, volume, state }] : [];
    });
    return (await Promise.all(asked)).flat();
  }

  /** Returns one pod's current usage, for eviction. Undefined if it has no cgroup. */
  async usageOf(sampled: SampledPod): Promise<PodUsage | undefined> {
    const { storage } = this.#options;
    const stats = await this.#pod(sampled, { storage, layers: await this.#writableLayers() });
    if (!stats) return undefined;
    const volumes = stats.volume ?? [];
    return {
      pod: sampled.pod,
      memoryBytes: stats.memory?.workingSetBytes ?? 0,
      diskBytes: stats['ephemeral-storage']?.usedBytes ?? 0,
      inodes: volumes.reduce((sum, { inodesUsed = 0 }) => sum + inodesUsed, 0),
      processes: stats.process_stats?.process_count ?? 0,
      containers: stats.containers.map(({ name, memory, rootfs, logs }) => ({
        name,
        memoryBytes: memory.workingSetBytes,
        diskBytes: (rootfs?.usedBytes ?? 0) + (logs?.usedBytes ?? 0),
      })),
      volumeBytes: new Map(volumes.map(({ name, usedBytes = 0 }) => [name, usedBytes])),
    };
  }

  /** Caches the runtime's response briefly, so that one call serves all pods of an eviction check. */
  #writableLayers(): Promise<ReadonlyMap<string, DiskUsage>> {
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#layers || nowMs - this.#layers.atMs > LAYERS_GOOD_FOR_MS) {
      this.#layers = { atMs: nowMs, usages: this.#options.writableLayers() };
    }
    return this.#layers.usages;
  }

  /**
   * Returns the disk usage of the pod's local volumes, its logs and the files that the agent keeps for it. Writable
   * layers are not included. Results are cached for {@link DISK_INTERVAL_MS}.
   */
  async podDisk(pod: WantedPod): Promise<{ volumes: Map<string, DiskUsage>; logs: DiskUsage; ownBytes: number }> {
    const { storage } = this.#options;
    const volumes = new Map<string, DiskUsage>();
    for (const volume of pod.spec.volumes ?? []) {
      const folder = storage.localVolume(pod, volume);
      if (folder !== undefined) volumes.set(volume.name, await this.#walk(folder));
    }
    let ownBytes = 0;
    for (const path of storage.ownFiles(pod.metadata.uid)) ownBytes += (await this.#walk(path)).bytes;
    return { volumes, logs: await this.#walk(storage.logDirectory(pod.metadata)), ownBytes };
  }

  /** Waits until there are two samples, and keeps the sampling running. */
  async #begin(): Promise<void> {
    this.#requestedAtMs = this.#options.clock.monotonicMs();
    if (this.#before && this.#cancelTimer) return;
    this.#starting ??= this.#firstSamples().finally(() => {
      this.#starting = undefined;
    });
    await this.#starting;
  }

  async #firstSamples(): Promise<void> {
    await this.#take();
    await sleep(FIRST_INTERVAL_MS, { clock: this.#options.clock });
    await this.#take();
    this.#schedule();
  }

  #schedule(): void {
    const { clock } = this.#options;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    if (this.#stopped || clock.monotonicMs() - this.#requestedAtMs > IDLE_AFTER_MS) return;
    this.#cancelTimer = clock.setTimer(SAMPLE_INTERVAL_MS, () => void this.#take().finally(() => this.#schedule()));
  }

  async #take(): Promise<void> {
    const { pods, cgroups, clock } = this.#options;
    const cpuNs = new Map<string, number>();
    const note = (key: string, usage: CgroupUsage | undefined) => usage && cpuNs.set(key, usage.cpuNs);
    cpuNs.set('node', await cgroups.machineCpuNs());
    for (const { pod, containers } of pods()) {
      note(pod.metadata.uid, await cgroups.usage(pod));
      for (const { id } of containers) note(id, await cgroups.usage(pod, id));
    }
    this.#before = this.#last;
    this.#last = { atMs: clock.monotonicMs(), cpuNs };
  }

  async #pod(
    { pod, sandbox, containers, startedAtMs }: SampledPod,
    disks: { storage: PodStorage; layers: ReadonlyMap<string, DiskUsage> } | undefined,
  ): Promise<PodStats | undefined> {
    const { cgroups, clock } = this.#options;
    const time = rfc3339(clock.nowMs());
    const usage = await cgroups.usage(pod);
    if (!usage) return undefined;
    const { name, namespace, uid } = pod.metadata;
    const stats: ContainerStats[] = [];
    for (const container of containers) {
      const own = await cgroups.usage(pod, container.id);
      const limit = pod.spec.containers.find((one) => one.name === container.name)?.resources?.limits?.memory;
      if (own) stats.push(await this.#container(pod, container, own, limit !== undefined, disks, time));
    }
    const disk = disks && (await this.podDisk(pod));
    const pid = sandbox && disks && !pod.spec.hostNetwork ? await cgroups.firstProcess(pod, sandbox.id) : undefined;
    const interfaces = pid === undefined ? [] : await readInterfaces(pid);
    const layerBytes = stats.reduce((sum, { rootfs }) => sum + (rootfs?.usedBytes ?? 0), 0);
    const volumeUsages = disk ? [...disk.volumes] : [];
    const ownBytes = (disk?.logs.bytes ?? 0) + (disk?.ownBytes ?? 0);
    const total = layerBytes + ownBytes + volumeUsages.reduce((sum, [, { bytes }]) => sum + bytes, 0);
    return {
      podRef: { name, namespace, uid },
      startTime: rfc3339(startedAtMs),
      containers: stats,
      cpu: this.#cpu(uid, usage.cpuNs, time),
      memory: memoryStats(usage, time),
      swap: { time, swapUsageBytes: usage.swapBytes },
      ...(interfaces.length > 0 && { network: networkStats(interfaces, time) }),
      ...(disk && {
        volume: volumeUsages.map(([volume, of]) => ({ name: volume, ...fsStats(of, time) })),
        'ephemeral-storage': { time, usedBytes: total },
      }),
      process_stats: { process_count: usage.processes },
    };
  }

  async #container(
    pod: WantedPod,
    container: RuntimeContainer,
    usage: CgroupUsage,
    isLimited: boolean,
    disks: { storage: PodStorage; layers: ReadonlyMap<string, DiskUsage> } | undefined,
    time: string,
  ): Promise<ContainerStats> {
    const limit = isLimited ? await this.#options.cgroups.memoryLimit(pod, container.id) : undefined;
    const layer = disks?.layers.get(container.id);
    const log =
      disks && `${disks.storage.logDirectory(pod.metadata)}/${containerLogPath(container.name, container.attempt)}`;
    return {
      name: container.name,
      startTime: rfc3339(container.startedAtMs),
      cpu: this.#cpu(container.id, usage.cpuNs, time),
      memory: {
        ...memoryStats(usage, time),
        ...(limit !== undefined && { availableBytes: Math.max(0, limit - usage.workingSetBytes) }),
      },
      swap: { time, swapUsageBytes: usage.swapBytes },
      ...(layer && { rootfs: fsStats(layer, time) }),
      ...(log !== undefined && { logs: fsStats(await diskUsage(log), time) }),
    };
  }

  #cpu(key: string, cpuNs: number, time: string): CpuStats {
    const [last, before] = [this.#last, this.#before];
    const [now, then] = [last?.cpuNs.get(key), before?.cpuNs.get(key)];
    if (!last || !before || now === undefined || then === undefined) return { time, usageCoreNanoSeconds: cpuNs };
    const usageNanoCores = Math.max(0, Math.round(((now - then) * 1000) / (last.atMs - before.atMs)));
    return { time, usageNanoCores, usageCoreNanoSeconds: cpuNs };
  }

  async #node(onlyCpuAndMemory: boolean): Promise<Summary['node']> {
    const { nodeName, bootedAtMs, cgroups, clock, dataDir, imageFileSystem } = this.#options;
    const time = rfc3339(clock.nowMs());
    const [cpuNs, memory, swap] = await Promise.all([cgroups.machineCpuNs(), readMachineMemory(), readMachineSwap()]);
    const basic = {
      nodeName,
      startTime: rfc3339(bootedAtMs),
      cpu: this.#cpu('node', cpuNs, time),
      memory: {
        time,
        availableBytes: Math.max(0, memory.totalBytes - memory.workingSetBytes),
        usageBytes: memory.usageBytes,
        workingSetBytes: memory.workingSetBytes,
        rssBytes: memory.rssBytes,
      },
      swap: { time, ...swap },
    };
    if (onlyCpuAndMemory) return basic;
    const [own, processes, interfaces] = await Promise.all([
      fileSystemUsage(dataDir),
      readProcesses(),
      readInterfaces('self'),
    ]);
    const image = await imageFileSystem().catch(() => undefined);
    const imageFs = image && (await fileSystemUsage(image.path).catch(() => undefined));
    const used = ({ capacityBytes, availableBytes, inodes, inodesFree }: typeof own) => ({
      usedBytes: capacityBytes - availableBytes,
      inodesUsed: inodes - inodesFree,
    });
    return {
      ...withPressure(basic, await readPressure(), time),
      ...(interfaces.length > 0 && { network: networkStats(interfaces, time) }),
      fs: { time, ...own, ...used(own) },
      ...(image && imageFs && { runtime: { imageFs: { time, ...imageFs, usedBytes: image.usedBytes } } }),
      rlimit: { time, maxpid: processes.max, curproc: processes.current },
    };
  }

  async #walk(folder: string): Promise<DiskUsage> {
    const nowMs = this.#options.clock.monotonicMs();
    const known = this.#disk.get(folder);
    if (known && nowMs - known.atMs < DISK_INTERVAL_MS) return known.usage;
    const usage = await diskUsage(folder);
    this.#disk.set(folder, { atMs: nowMs, usage });
    return usage;
  }

  #forgetDisks(pods: readonly SampledPod[]): void {
    const uids = pods.map(({ pod }) => pod.metadata.uid);
    for (const folder of this.#disk.keys()) {
      if (!uids.some((uid) => folder.includes(uid))) this.#disk.delete(folder);
    }
  }
}

function memoryStats(usage: CgroupUsage, time: string): MemoryStats {
  return {
    time,
    usageBytes: usage.memoryBytes,
    workingSetBytes: usage.workingSetBytes,
    rssBytes: usage.rssBytes,
    pageFaults: usage.pageFaults,
    majorPageFaults: usage.majorPageFaults,
  };
}

function claimStats({ namespace, claim, volume, state }: ClaimUsage & { volume: string }, time: string): VolumeStats {
  return {
    name: volume,
    pvcRef: { name: claim, namespace },
    time,
    ...state.usage,
    ...(state.problem !== undefined && { volumeHealthStats: { abnormal: state.problem !== '' } }),
  };
}

function fsStats({ bytes, inodes }: DiskUsage, time: string): FsStats {
  return { time, usedBytes: bytes, inodesUsed: inodes };
}

/** The top-level fields describe the first interface. */
function networkStats(interfaces: readonly InterfaceStats[], time: string): NetworkStats {
  return { time, ...interfaces[0]!, interfaces };
}
