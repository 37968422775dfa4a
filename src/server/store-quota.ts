import { getHeapStatistics } from 'node:v8';
import type { Logger } from '../lib/logger.ts';
import { memoryLimitBytes } from '../lib/process/memory-limit.ts';
import { defaultQuota, memoryPart, type Quota, reservedBytes } from '../store/quota.ts';
import type { MasterConfig } from './config.ts';
import type { MemoryLimits } from './space/space-limit.ts';

export { quotaForMemory } from '../store/quota.ts';

/**
 * The part of the heap limit that is reserved for the young generation, code, schemas, fixed-size caches and a new
 * leader's list pages.
 */
const reservedHeapBytes = 192 << 20;
const minHeapBytes = 16 << 20;
/** The share of the remaining heap that objects may use. Requests and the garbage collector need the rest. */
const heapPart = 0.6;

/**
 * Returns the quota of this master's store. A configured quota above the default is used, with a warning that it may
 * not fit into memory.
 */
export function storeQuota({ storeQuotaBytes }: Pick<MasterConfig, 'storeQuotaBytes'>, logger: Logger): Quota {
  const fitting = defaultQuota();
  const bytes = storeQuotaBytes ?? fitting.bytes;
  const sizes = { quotaBytes: bytes, defaultBytes: fitting.bytes, memoryLimitBytes: memoryLimitBytes() };
  if (bytes > fitting.bytes)
    logger.warn(
      sizes,
      "storeQuotaBytes is above the default for this master's memory: memory may run out before the quota is reached",
    );
  else logger.info(sizes, 'store quota');
  return { ...fitting, bytes };
}

/**
 * Returns the memory that API objects may use, from which the default quota is derived. A larger configured quota
 * raises it in proportion, because the operator has accepted the risk. The heap limit is a hard one, so it always
 * applies.
 */
export function memoryLimits({ bytes }: Quota): MemoryLimits {
  const fitting = defaultQuota();
  const scale = Math.max(1, bytes / fitting.bytes);
  const memoryBytes = Math.max(fitting.bytes / memoryPart, memoryLimitBytes() - reservedBytes);
  const heapBytes = Math.max(minHeapBytes, (getHeapStatistics().heap_size_limit - reservedHeapBytes) * heapPart);
  return { memoryBytes: memoryBytes * scale, heapBytes };
}
