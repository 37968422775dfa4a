/**
 * How much a replica may hold. Whoever proposes a put looks at its own state first: sizes are the same on every replica, quotas need not be, and
 * a few writes more than the quota do no harm. So nothing has to be switched off again: once there is space, there is no alarm.
 */

import { getHeapStatistics } from 'node:v8';
import { memoryLimitBytes } from '../lib/process/memory-limit.ts';
import { leaseOverheadBytes } from './lease-table.ts';
import type { State } from './state.ts';
import type { StoreUsage, Transaction } from './types.ts';

export interface Quota {
  /** Of all that is kept, as `StoreUsage.bytes` counts it. */
  readonly bytes: number;
  /** Of what lies in the JavaScript heap: keys and the records of versions. */
  readonly heapBytes: number;
  /**
   * Decides on every transaction that puts a value: returns why it is refused, or undefined. Default: all are refused
   * during the alarm.
   */
  readonly refusal?: ((transaction: Transaction, usage: StoreUsage) => string | undefined) | undefined;
}

const maxDefaultQuotaBytes = 8 * 1024 ** 3;
const minDefaultQuotaBytes = 32 * 1024 ** 2;
/** What a busy leader needs besides its store: heaps, the log's buffers, and queues for a follower that is behind. */
export const reservedBytes = 512 * 1024 ** 2;
/**
 * Of the remaining memory. Large values stay in memory, a follower that installs a snapshot holds two states at once,
 * and garbage adds up to half of that. The rest is for requests.
 */
export const memoryPart = 0.25;
/** Of the heap's limit. */
const heapPart = 0.6;

const heapBytesPerVersion = 130;
const heapBytesPerKey = 150;

export function defaultQuota(): Quota {
  const fittingBytes = Math.floor((memoryLimitBytes() - reservedBytes) * memoryPart);
  return {
    bytes: Math.min(maxDefaultQuotaBytes, Math.max(minDefaultQuotaBytes, fittingBytes)),
    heapBytes: Math.floor(getHeapStatistics().heap_size_limit * heapPart),
  };
}

export function alarmReason({ alarm, bytes, quotaBytes }: StoreUsage): string | undefined {
  if (!alarm) return undefined;
  return `the store holds ${bytes} bytes of the ${quotaBytes} it may: delete keys or compact, it goes on by itself then. For more space, add memory or raise storeQuotaBytes`;
}

export function usageOf(state: State, quota: Quota): StoreUsage {
  const { bytes, keys, versions, liveBytes, historyBytes, allocatedBytes } = state;
  const leases = state.leases.size;
  const heapBytes = versions * heapBytesPerVersion + keys * heapBytesPerKey + leases * leaseOverheadBytes;
  const isFull = bytes >= quota.bytes || heapBytes >= quota.heapBytes;
  return {
    bytes,
    quotaBytes: quota.bytes,
    alarm: isFull ? 'no-space' : undefined,
    keys,
    versions,
    leases,
    liveBytes,
    historyBytes,
    allocatedBytes,
  };
}
