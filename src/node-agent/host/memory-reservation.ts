/**
 * Keeps pods out of the memory that is reserved for the system, with a limit on the cgroup of all pods. The kernel
 * kills processes to meet a new limit, so the limit is lowered only while the pods use well less than it. Once it is in
 * force, eviction acts on it before the kernel has to.
 */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HostProblem, Requirement } from './requirement.ts';

const mebibyte = 2 ** 20;
/** The share of the allocatable memory that pods may use at the moment when the limit is lowered. */
const safeShare = 0.9;

export interface MemoryReservationOptions {
  /** The cgroup of all pods. Begins with a slash. */
  readonly cgroup: string;
  /** The node's memory without the reservations. */
  readonly limitBytes: number;
  /** `limitBytes` without the eviction threshold. */
  readonly allocatableBytes: number;
  /** The mount point of the cgroup file system. Default /sys/fs/cgroup. */
  readonly root?: string;
}

export class MemoryReservation implements Requirement {
  readonly name = 'memory reservation';
  readonly intervalMs = 10_000;
  readonly #options: MemoryReservationOptions;
  readonly #isV2: boolean;
  readonly #directory: string;
  /** Rounded to whole pages of any size, so that the kernel returns the same number. */
  readonly #limitBytes: number;
  #isInForce = false;

  constructor(options: MemoryReservationOptions) {
    this.#options = options;
    const root = options.root ?? '/sys/fs/cgroup';
    this.#isV2 = existsSync(join(root, 'cgroup.controllers'));
    this.#directory = join(root, this.#isV2 ? '' : 'memory', options.cgroup);
    this.#limitBytes = Math.max(0, Math.floor(options.limitBytes / mebibyte) * mebibyte);
  }

  /** Returns how much more memory the pods can use, or undefined while the limit is not in force. */
  async availableBytes(): Promise<number | undefined> {
    const usage = this.#isInForce ? await this.#usage() : undefined;
    return usage && Math.max(0, this.#limitBytes - usage.workingSetBytes);
  }

  async reconcile(): Promise<HostProblem | undefined> {
    const obstacle = await this.#enforce().catch(
      (error: Error) => `Check that the host has the memory cgroup controller (${error.message})`,
    );
    this.#isInForce = obstacle === undefined;
    if (obstacle === undefined) return undefined;
    const message = `Pods can use the memory that is reserved for the system. ${obstacle}, or set "enforceReservedMemory" to false in agent.json.`;
    return { reason: 'MemoryReservationNotEnforced', message };
  }

  /** Returns what the administrator must do if the limit cannot be set safely. */
  async #enforce(): Promise<string | undefined> {
    const file = join(this.#directory, this.#isV2 ? 'memory.max' : 'memory.limit_in_bytes');
    const text = (await readFile(file, 'utf8')).trim();
    const current = text === 'max' ? Number.POSITIVE_INFINITY : Number(text);
    if (current === this.#limitBytes) return undefined;
    const safeBytes = Math.max(0, Math.floor(this.#options.allocatableBytes * safeShare));
    if (current > this.#limitBytes && !(await this.#fitsIn(safeBytes)))
      return `The limit is set once they use less than ${Math.floor(safeBytes / mebibyte)} MiB. Move pods to other nodes, lower the reservation`;
    await writeFile(file, String(this.#limitBytes), { flag: 'r+' });
    return undefined;
  }

  async #fitsIn(bytes: number): Promise<boolean> {
    const usage = await this.#usage();
    if (usage.workingSetBytes >= bytes) return false;
    // Cgroup v1 drops page cache to meet the limit, and refuses the limit if that is not enough.
    if (!this.#isV2 || usage.memoryBytes < bytes) return true;
    // Cgroup v2 would kill instead, so the cache is dropped first. The next reading shows whether that worked.
    const excess = String(usage.memoryBytes - bytes + mebibyte);
    await writeFile(join(this.#directory, 'memory.reclaim'), excess, { flag: 'r+' }).catch(() => undefined);
    return (await this.#usage()).memoryBytes < bytes;
  }

  /** Reads only the memory controller. In cgroup v1, some other hierarchies lack this cgroup until a pod has run. */
  async #usage(): Promise<{ memoryBytes: number; workingSetBytes: number }> {
    const read = (name: string) => readFile(join(this.#directory, name), 'utf8');
    const memoryBytes = Number(await read(this.#isV2 ? 'memory.current' : 'memory.usage_in_bytes'));
    const inactive = this.#isV2 ? /^inactive_file (\d+)/m : /^total_inactive_file (\d+)/m;
    const inactiveBytes = Number(inactive.exec(await read('memory.stat'))?.[1] ?? 0);
    return { memoryBytes, workingSetBytes: Math.max(0, memoryBytes - inactiveBytes) };
  }
}
