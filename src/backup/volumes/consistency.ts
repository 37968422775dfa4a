/** How a claim's data is read for a backup, and the annotations that choose it. Pure. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { backupGroup } from '../../api/volume-backups/types.ts';
import { parseDurationMs } from '../../lib/duration.ts';

/**
 * How the data of a backup was read.
 *
 * - `snapshot`: from a crash-consistent snapshot of the volume.
 * - `unused`: from the volume itself, while no pod could write to it.
 * - `live`: file by file, while pods could write. Only hooks make such a backup consistent.
 */
export type Consistency = 'snapshot' | 'unused' | 'live';

export const sourceAnnotations = {
  consistency: `${backupGroup}/consistency`,
  maxPause: `${backupGroup}/max-pause`,
  directory: `${backupGroup}/live-directory`,
} as const;

export const defaultMaxPauseMs = 5_000;
/** The status note for a policy without `limitPause`. */
export const longPauseNote: string =
  `a backup pauses a volume's writes for more than ${defaultMaxPauseMs / 1000} s if its snapshot needs longer. ` +
  'To have such a backup fail instead, run "trimast volume backup enable --limit-pause"';
const maxPauseRangeMs = { least: 1_000, most: 3_600_000 };

export interface SourceOptions {
  /**
   * If absent, the backup uses `snapshot`, or `unused` if a snapshot does not fit and no pod uses the volume. It never
   * falls back to `live`.
   */
  readonly consistency?: Consistency | undefined;
  readonly maxPauseMs?: number | undefined;
  /** Whether to retry the snapshot with the longer limit of a CSI snapshot if `maxPauseMs` is not enough. */
  readonly mayPauseLonger?: boolean | undefined;
  /** With `live`: the only top-level directory that is backed up. */
  readonly directory?: string | undefined;
}

/** @throws Error for an annotation that is invalid */
export function sourceOptionsOf({ metadata }: PersistentVolumeClaim): SourceOptions {
  const read = (key: keyof typeof sourceAnnotations) => metadata?.annotations?.[sourceAnnotations[key]];
  const invalid = (key: keyof typeof sourceAnnotations, rule: string) =>
    new Error(`the claim's annotation ${sourceAnnotations[key]} ${rule}`);
  const [wanted, pause, directory] = [read('consistency'), read('maxPause'), read('directory')];
  const consistency = (['snapshot', 'unused', 'live'] as const).find((name) => name === wanted);
  if (wanted !== consistency) throw invalid('consistency', 'must be "snapshot", "unused" or "live"');
  const maxPauseMs = pause === undefined ? defaultMaxPauseMs : (parseDurationMs(pause) ?? 0);
  if (maxPauseMs < maxPauseRangeMs.least || maxPauseMs > maxPauseRangeMs.most)
    throw invalid('maxPause', 'must be a duration from 1s to 1h');
  if (directory !== undefined && consistency !== 'live')
    throw invalid('directory', `needs ${sourceAnnotations.consistency}=live`);
  if (directory !== undefined && !/^\w[\w.-]{0,254}$/.test(directory))
    throw invalid(
      'directory',
      'must be a top-level directory name of letters, digits, "_", "." and "-", not starting with "." or "-", such as "dump"',
    );
  return { consistency, maxPauseMs, directory };
}

/** The prefix of the error for a backup that needs a longer pause than its claim allows. */
export const pauseProblem = 'a snapshot would pause writes for too long';

/**
 * Returns the minimum delay before a retry. It is long after a pause failure, because the retry may pause writes again.
 */
export function leastRetryMs(problem: string | undefined): number {
  return problem?.includes(pauseProblem) ? 6 * 3_600_000 : 0;
}
