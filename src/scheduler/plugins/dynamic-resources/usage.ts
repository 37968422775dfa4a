/**
 * Tracks which devices are allocated, whole or in shares. Uses are reference-counted, because an allocation may be
 * counted twice: when the scheduler decides it, and when its claim shows it.
 */
import type { AllocationResult, DeviceRequestAllocationResult } from '../../../api/generated/types/resource-v1.ts';
import { deviceId } from '../../../api/meta/device-taints.ts';
import { parseQuantity } from '../../../api/meta/quantity.ts';

/** A read-only view of device usage. Device IDs are `driver/pool/device`. */
export interface UsageView {
  /** Whether a claim holds the whole device. */
  isTaken(id: string): boolean;
  /** Whether a claim holds the device or a share of it. */
  isUsed(id: string): boolean;
  /** Returns the capacity consumed by all shares, in nano-units. */
  consumed(id: string, capacity: string): bigint;
}

export type SharedUsage = Omit<UsageView, 'isTaken'>;

interface Use {
  count: number;
  readonly consumed: DeviceRequestAllocationResult['consumedCapacity'];
}

/** The share ID that stands for the whole device. */
const whole = '';

export class DeviceUsage implements UsageView {
  /** The uses by device ID, then by share ID. */
  readonly #uses = new Map<string, Map<string, Use>>();

  /** Adds or subtracts an allocation, and returns whether a device or share was freed. Admin access is not counted. */
  count(allocation: AllocationResult | undefined, change: 1 | -1): boolean {
    let hasFreed = false;
    for (const result of allocation?.devices?.results ?? []) {
      if (result.adminAccess) continue;
      const { shareID = whole, consumedCapacity: consumed } = result;
      const id = deviceId(result);
      const uses = this.#uses.get(id) ?? new Map<string, Use>();
      const use = uses.get(shareID) ?? { count: 0, consumed };
      use.count += change;
      if (use.count > 0) uses.set(shareID, use);
      else hasFreed = uses.delete(shareID) || hasFreed;
      if (uses.size > 0) this.#uses.set(id, uses);
      else this.#uses.delete(id);
    }
    return hasFreed;
  }

  isTaken(id: string): boolean {
    return this.#uses.get(id)?.has(whole) ?? false;
  }

  isUsed(id: string): boolean {
    return this.#uses.has(id);
  }

  consumed(id: string, capacity: string): bigint {
    let sum = 0n;
    for (const { consumed } of this.#uses.get(id)?.values() ?? []) {
      if (consumed && Object.hasOwn(consumed, capacity)) sum += parseQuantity(String(consumed[capacity])).nanos;
    }
    return sum;
  }
}
