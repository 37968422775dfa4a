/** The rules for an agent's settings that the types of `config-fields.ts` cannot express. Pure. */

import { parseCpuList } from '../lib/cpu-list.ts';
import type { AgentSettings } from './config.ts';
import { SIGNAL_NAMES, type SignalName, thresholdOf } from './eviction/thresholds.ts';
import { parseTaints } from './node/registration.ts';

/** Returns the first field that breaks one of these rules and what is wrong with it, or undefined if none does. */
export function settingsProblem({ taints, reservedSystemCPUs, housekeeping = {} }: AgentSettings): string | undefined {
  const { evictionSoft = {}, evictionSoftGracePeriodSeconds: grace = {}, evictionMinimumReclaim = {} } = housekeeping;
  const withoutGrace = Object.keys(evictionSoft).find((signal) => !(signal in grace));
  return (
    problemOf('taints', () => parseTaints(taints)) ??
    problemOf('reservedSystemCPUs', () => parseCpuList(reservedSystemCPUs ?? '0')) ??
    problemOf('housekeeping.evictionSoft', () => checkAmounts(evictionSoft)) ??
    problemOf('housekeeping.evictionMinimumReclaim', () => checkAmounts(evictionMinimumReclaim)) ??
    (withoutGrace && `housekeeping.evictionSoftGracePeriodSeconds: the soft threshold "${withoutGrace}" needs an entry`)
  );
}

function checkAmounts(amounts: Readonly<Record<string, string>>): void {
  for (const [signal, text] of Object.entries(amounts)) {
    if (!SIGNAL_NAMES.includes(signal as SignalName))
      throw new Error(`"${signal}" is not one of the signals ${SIGNAL_NAMES.join(', ')}`);
    const amount = thresholdOf(text, 100);
    if (!(amount >= 0) || (text.endsWith('%') && amount > 100))
      throw new Error(`"${text}" is neither a quantity such as 500Mi nor a percentage from 0% to 100%`);
  }
}

function problemOf(field: string, check: () => unknown): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return `${field}: ${(error as Error).message}`;
  }
}
