/**
 * Reports to the API server whether the cluster has reached a feature level, and waits if the leader is about to record
 * that level.
 */
import type { UpgradeState } from '../../apiserver/admission/upgrade/unfinished-upgrade.ts';
import type { RaiseOptions } from './raise-level.ts';
import type { Trial } from './trial.ts';

/** Longer than the leader's pause between two attempts to raise the level. */
const defaultWaitMs = 8_000;

export function upgradeState(
  wanted: number,
  { level, askOthers, trial }: Pick<RaiseOptions, 'level' | 'askOthers'> & { readonly trial?: Trial },
  waitMs = defaultWaitMs,
): UpgradeState {
  let isReached = false;
  /** The confirmation in progress, which all waiting requests share. */
  let confirming: Promise<boolean> | undefined;
  const ask = async () => {
    // Returns at once if a master reports a lower feature level, which proves that the upgrade is unfinished. A master
    // that does not respond may only be starting.
    if ((await askOthers()).some((known) => known !== undefined && known < wanted)) return false;
    return level.reached(wanted, AbortSignal.timeout(waitMs));
  };
  return {
    isFinished() {
      isReached ||= level.current >= wanted;
      return isReached;
    },
    isOnTrial: () => trial?.holdsBack(wanted) ?? false,
    confirm() {
      confirming ??= ask().finally(() => {
        confirming = undefined;
      });
      return confirming;
    },
  };
}
