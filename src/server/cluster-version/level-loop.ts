/**
 * The leader loop that raises the feature level as far as a trial upgrade allows, and completes the finalization of a
 * trial. The level rises before the record is deleted, so the earlier version is locked out before any feature that
 * it would misread is used.
 */
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { type TrialRecord, trialObject } from '../../api/upgrade-trial.ts';
import type { LeaderContext } from '../../client/types.ts';
import { automaticLevel, knownLevel } from './levels.ts';
import { keepRaisingLevel, type RaiseOptions } from './raise-level.ts';
import type { Trial } from './trial.ts';

const retryMs = 1_000;

/** Resolves when the signal aborts. The caller must have synced `trial` in this term. */
export async function runLevelLoop(
  context: Pick<LeaderContext, 'term' | 'signal' | 'client'>,
  trial: Trial,
  options: Omit<RaiseOptions, 'limit'>,
): Promise<void> {
  const { signal, client } = context;
  const { level, logger } = options;
  let changed = Promise.withResolvers<void>();
  const wake = () => changed.resolve();
  trial.onChange(signal, wake);
  signal.addEventListener('abort', wake, { once: true });
  while (!signal.aborted) {
    changed = Promise.withResolvers<void>();
    await keepRaisingLevel(context, { ...options, limit: () => allowedLevel(trial.record) });
    if (!signal.aborted && trial.record?.isFinalizing && level.current >= knownLevel) await endTrial();
    await changed.promise;
  }

  async function endTrial(): Promise<void> {
    try {
      await client.delete(resources.configMaps, trialObject);
      logger.info({ level: level.current }, 'finalized the upgrade');
    } catch (error) {
      if (signal.aborted || isReason(error, 'NotFound')) return;
      logger.warn({ error: String(error) }, 'could not delete the record of the trial upgrade; retrying');
      setTimeout(wake, retryMs).unref();
    }
  }
}

function allowedLevel(record: TrialRecord | undefined): number {
  if (!record) return automaticLevel;
  return record.isFinalizing ? knownLevel : Math.min(record.fromLevel, automaticLevel);
}
