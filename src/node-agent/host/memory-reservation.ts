/**
 * Keeps pods out of the memory that is reserved for the system, with a limit on the cgroup of all pods. The kernel
 * kills processes to meet a new limit, so the limit is lowered only while the pods use well less than it. Once it is in
 * force, eviction acts on it before the kernel has to.
 */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readMemoryUsage } from '../cgroups/usage.ts';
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
  readonly #limitFile: string;
  /** Rounded to whole pages of any size, so that the kernel returns the same number. */
  readonly #limitBytes: number;

  constructor(options: MemoryReservationOptions) {
    this.#options = options;
    const root = options.root ?? '/sys/fs/cgroup';
    this.#isV2 = existsSync(join(root, 'cgroup.controllers'));
    this.#directory = join(root, this.#isV2 ? '' : 'memory', options.cgroup);
    this.#limitFile = join(this.#directory, this.#isV2 ? 'memory.max' : 'memory.limit_in_bytes');
    this.#limitBytes = Math.max(0, Math.floor(options.limitBytes / mebibyte) * mebibyte);
  }

  /**
   * Returns how much more memory the pods can use under the kernel's current limit, which may be an earlier one, or
   * undefined if there is none. File cache counts as available, as it does for the host.
   */
  async availableBytes(): Promise<number | undefined> {
    try {
      const limitBytes = await this.#currentLimit();
      if (!Number.isFinite(limitBytes)) return undefined;
      return Math.max(0, limitBytes - (await this.#usage()).unreclaimableBytes);
    } catch {
      // The host's own signals must not fail with this one. `reconcile` reports a missing memory controller.
      return undefined;
    }
  }

  async reconcile(): Promise<HostProblem | undefined> {
    const obstacle = await this.#enforce().catch(
      (error: Error) => `Check that the host has the memory cgroup controller (${error.message})`,
    );
    if (obstacle === undefined) return undefined;
    const message = `Pods can use the memory that is reserved for the system. ${obstacle}, or set "enforceReservedMemory" to false in agent.json.`;
    return { reason: 'MemoryReservationNotEnforced', message };
  }

  /** Returns what the administrator must do if the limit cannot be set safely. */
  async #enforce(): Promise<string | undefined> {
    const current = await this.#currentLimit();
    if (current === this.#limitBytes) return undefined;
    const safeBytes = Math.max(0, Math.floor(this.#options.allocatableBytes * safeShare));
    const advice = `The limit is set once they use less than ${Math.floor(safeBytes / mebibyte)} MiB. Move pods to other nodes, lower the reservation`;
    if (current > this.#limitBytes && !(await this.#fitsIn(safeBytes))) return advice;
    try {
      await writeFile(this.#limitFile, String(this.#limitBytes), { flag: 'r+' });
      return undefined;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EBUSY') return advice;
      throw error;
    }
  }

  async #currentLimit(): Promise<number> {
    // Without a limit, cgroup v2 has "max", and v1 has a number near 2^63.
    const bytes = Number((await readFile(this.#limitFile, 'utf8')).trim());
    return Number.isSafeInteger(bytes) ? bytes : Number.POSITIVE_INFINITY;
  }

  async #fitsIn(bytes: number): Promise<boolean> {
    const usage = await this.#usage();
    if (usage.unreclaimableBytes >= bytes) return false;
    // Cgroup v1 drops page cache to meet the limit, and refuses the limit with EBUSY if that is not enough.
    if (!this.#isV2 || usage.memoryBytes < bytes) return true;
    // Cgroup v2 would kill instead, so the cache is dropped first. The next reading shows whether that worked.
    const excess = String(usage.memoryBytes - bytes + mebibyte);
    await writeFile(join(this.#directory, 'memory.reclaim'), excess, { flag: 'r+' }).catch(() => undefined);
    return (await this.#usage()).memoryBytes < bytes;
  }

  #usage() {
    return readMemoryUsage(this.#directory, this.#isV2);
  }
}
