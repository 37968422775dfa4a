/** Decides whether a master's store fits the quota that it will have after the upgrade. Pure. */
import { levels } from '../../server/cluster-version/levels.ts';
import type { MasterConfig } from '../../server/config.ts';
import { quotaForMemory } from '../../server/store-quota.ts';
import type { MasterFacts } from './survey.ts';

/** Masters that support this level already derive their default quota as this version does. */
const sameQuotaLevel = levels.kubernetes137;

const mib = (bytes: number) => `${(bytes / 2 ** 20).toFixed(1)} MiB`;

/** `config` is undefined if the master's configuration is on another host. */
export function quotaProblem(
  { name, knownLevel, stateBytes, machineMemoryBytes }: MasterFacts,
  config: Pick<MasterConfig, 'storeQuotaBytes'> | undefined,
): string | undefined {
  if (!config && knownLevel >= sameQuotaLevel) return undefined;
  const configured = config?.storeQuotaBytes;
  const quotaBytes = configured ?? (machineMemoryBytes && quotaForMemory(machineMemoryBytes));
  if (stateBytes === undefined || !quotaBytes || stateBytes < quotaBytes) return undefined;
  const source = configured === undefined ? 'the default for its memory' : 'its storeQuotaBytes';
  const unless = config ? '' : ', unless its master.json sets a higher storeQuotaBytes';
  return `${name} holds ${mib(stateBytes)}, but its quota would be ${mib(quotaBytes)} (${source})${unless}`;
}
