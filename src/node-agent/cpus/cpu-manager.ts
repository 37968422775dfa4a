/**
 * The static CPU policy: containers of Guaranteed pods that ask for whole CPUs get them exclusively, and all other
 * containers share the rest. Pod workers apply the result (`pod/pod-cpus.ts`).
 *
 * The file holds `{"pods": {UID: {CONTAINER: [CPU, ...]}}}`. A pod is written to it before its first container is
 * created. By then the pod has a directory, so a later agent finds and releases it even if it was deleted meanwhile.
 */
import { existsSync } from 'node:fs';
import { formatCpuList, parseCpuList } from '../../lib/cpu-list.ts';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { Rejection } from '../pod/admission.ts';
import type { WantedPod } from '../pod/types.ts';
import { exclusiveCount, type PodCpus, pickCpus, pickForPod } from './pick.ts';
import { type Cpu, readTopology } from './topology.ts';

/** Settings of the CPU manager. The fields have the same names as in kubelet's configuration. */
export interface CpuSettings {
  readonly cpuManagerPolicy?: 'none' | 'static';
  readonly cpuManagerPolicyOptions?: readonly ('full-pcpus-only' | 'strict-cpu-reservation')[];
  /** A CPU list such as `0-1`. These CPUs are not allocatable and are never assigned exclusively. */
  readonly reservedSystemCPUs?: string;
}

export interface CpuManagerOptions extends CpuSettings {
  readonly file: string;
  /**
   * The reserved CPU amount in millicores. Without `reservedSystemCPUs`, it is rounded up to whole CPUs, at least one.
   */
  readonly reservedMilli: number;
}

/**
 * Returns undefined on a node that has never used the static policy. A node that has turned the policy off still gets a
 * manager, so that running containers are given access to all CPUs again.
 *
 * @throws Error when a reserved CPU is not online
 */
export async function createCpuManager(options: CpuManagerOptions): Promise<CpuManager | undefined> {
  if (options.cpuManagerPolicy !== 'static' && !existsSync(options.file)) return undefined;
  return new CpuManager(await readTopology(), options);
}

export class CpuManager {
  readonly #topology: readonly Cpu[];
  /** The CPUs that can be assigned exclusively, including those already assigned. Empty unless the policy is static. */
  readonly #assignable: readonly Cpu[];
  readonly #file: string;
  readonly #options: NonNullable<CpuSettings['cpuManagerPolicyOptions']>;
  readonly #assigned = new Map<string, PodCpus>();
  readonly #saved = new Set<string>();
  readonly #listeners = new Set<() => void>();
  #shared = '';
  readonly isStatic: boolean;

  constructor(topology: readonly Cpu[], options: CpuManagerOptions) {
    this.#topology = topology;
    this.#file = options.file;
    this.isStatic = options.cpuManagerPolicy === 'static';
    this.#options = (this.isStatic && options.cpuManagerPolicyOptions) || [];
    const reserved = this.isStatic ? reservedCpus(topology, options) : topology.map(({ id }) => id);
    this.#assignable = topology.filter(({ id }) => !reserved.includes(id));
    this.#restore();
    this.#write();
    this.#updateShared();
  }

  /** Returns the IDs of the CPUs that can be assigned exclusively, for the pod-resources API. */
  allocatable(): number[] {
    return this.#assignable.map(({ id }) => id);
  }

  /** Returns the container's exclusive CPUs, or an empty list if it runs in the shared pool. */
  ofContainer(podUid: string, container: string): readonly number[] {
    const cpus = this.#assigned.get(podUid);
    return cpus && Object.hasOwn(cpus, container) ? cpus[container]! : [];
  }

  hasExclusiveCpus(podUid: string): boolean {
    return this.#assigned.has(podUid);
  }

  /** Returns the container's cpuset, such as `0-3,8`: its exclusive CPUs, or else the shared pool. */
  cpusOf(podUid: string, container: string): string {
    return formatCpuList(this.ofContainer(podUid, container)) || this.#shared;
  }

  /**
   * Assigns exclusive CPUs to the pod if it qualifies and has none yet. Returns a rejection if its request cannot be
   * met.
   */
  assign(pod: WantedPod): Rejection | undefined {
    const { initContainers = [], containers } = pod.spec;
    if (!this.isStatic || this.#assigned.has(pod.metadata.uid)) return undefined;
    const counts = [...initContainers, ...containers].map((container) => exclusiveCount(pod, container));
    if (counts.every((count) => count === 0)) return undefined;
    let free = this.#free(this.#assignable);
    if (this.#options.includes('full-pcpus-only')) {
      const threads = Math.max(...coresOf(this.#topology).map(({ length }) => length));
      if (counts.some((count) => count % threads !== 0))
        return {
          reason: 'SMTAlignmentError',
          message: `this node assigns only whole cores (full-pcpus-only): request a multiple of ${threads} CPUs per container`,
        };
      free = coresOf(free)
        .filter(({ length }) => length === threads)
        .flat();
    }
    const cpus = pickForPod(pod, free);
    if (!cpus) {
      const message = `not enough cpus available to satisfy request: ${free.length} are free for exclusive use`;
      return { reason: 'UnexpectedAdmissionError', message };
    }
    this.#assigned.set(pod.metadata.uid, cpus);
    this.#updateShared();
    return undefined;
  }

  /**
   * Persists the pod's assignment. Call it before a container runs on these CPUs. @throws Error when the file cannot be
   * written
   */
  save(podUid: string): void {
    if (this.#saved.has(podUid) || !this.#assigned.has(podUid)) return;
    this.#write([...this.#saved, podUid]);
    this.#saved.add(podUid);
  }

  /**
   * Returns the pod's CPUs to the shared pool. @throws Error when the file cannot be written; the pod then keeps its
   * CPUs
   */
  release(podUid: string): void {
    if (this.#saved.has(podUid)) this.#write([...this.#saved].filter((uid) => uid !== podUid));
    this.#saved.delete(podUid);
    if (this.#assigned.delete(podUid)) this.#updateShared();
  }

  /** Calls `listener` when the shared pool changes. Returns a function that unsubscribes. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Loads the saved assignments. A pod is skipped if one of its CPUs is offline, reserved or taken. Under the static
   * policy it is assigned new CPUs when its worker starts.
   */
  #restore(): void {
    const stored = readKept(this.#file) as { pods?: Record<string, PodCpus> } | undefined;
    for (const [uid, cpus] of Object.entries(stored?.pods ?? {})) {
      const free = new Set(this.#free(this.#assignable).map(({ id }) => id));
      const ids = Object.values(cpus ?? {}).flat();
      if (ids.length === 0 || !ids.every((id) => free.has(id))) continue;
      this.#assigned.set(uid, cpus);
      this.#saved.add(uid);
    }
  }

  #write(uids = [...this.#saved]): void {
    writeKept(this.#file, { pods: Object.fromEntries(uids.map((uid) => [uid, this.#assigned.get(uid)])) });
  }

  #free(among: readonly Cpu[]): Cpu[] {
    const taken = new Set([...this.#assigned.values()].flatMap((cpus) => Object.values(cpus).flat()));
    return among.filter(({ id }) => !taken.has(id));
  }

  #updateShared(): void {
    const unreserved = this.#options.includes('strict-cpu-reservation') ? this.#free(this.#assignable) : [];
    // Includes the reserved CPUs even under `strict-cpu-reservation` if all other CPUs are assigned, because pods
    // without CPU requests can still be admitted and need a CPU to run on.
    const shared = unreserved.length > 0 ? unreserved : this.#free(this.#topology);
    this.#shared = formatCpuList(shared.map(({ id }) => id));
    for (const listener of this.#listeners) listener();
  }
}

function coresOf(cpus: readonly Cpu[]): Cpu[][] {
  return [...Map.groupBy(cpus, ({ core }) => core).values()];
}

/** Reserves at least one CPU, so that the shared pool is never empty. */
function reservedCpus(topology: readonly Cpu[], { reservedSystemCPUs, reservedMilli }: CpuManagerOptions): number[] {
  const online = topology.map(({ id }) => id);
  if (reservedSystemCPUs === undefined) {
    const count = Math.min(topology.length, Math.max(1, Math.ceil(reservedMilli / 1000)));
    return pickCpus(topology, count).map(({ id }) => id);
  }
  const reserved = parseCpuList(reservedSystemCPUs);
  if (reserved.every((id) => online.includes(id))) return reserved;
  throw new Error(`reservedSystemCPUs is "${reservedSystemCPUs}", but the online CPUs are ${formatCpuList(online)}`);
}
