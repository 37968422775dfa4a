import type { Logger } from '../lib/logger.ts';
import { memoryLimitBytes } from '../lib/process/memory-limit.ts';
import { defaultQuota, type Quota } from '../store/quota.ts';
import type { MasterConfig } from './config.ts';

/** The quota of this master's store. A configured one is used even if it may not fit into memory, with a warning. */
export function storeQuota({ storeQuotaBytes }: Pick<MasterConfig, 'storeQuotaBytes'>, logger: Logger): Quota {
  const fitting = defaultQuota();
  const bytes = storeQuotaBytes ?? fitting.bytes;
  const sizes = { quotaBytes: bytes, defaultBytes: fitting.bytes, memoryLimitBytes: memoryLimitBytes() };
  if (bytes > fitting.bytes) logger.warn(sizes, 'storeQuotaBytes is above the default: memory may run out first');
  else logger.info(sizes, 'store quota');
  return { ...fitting, bytes };
}
