/**
 * Scheduled backups, taken by the leader. The loop reads its history from the destination, so a new leader continues
 * the schedule and an emptied destination gets a backup at the next check. Backups known to be damaged or of another
 * epoch do not count.
 */
import {
  type BackupTarget,
  type Compression,
  firstDueMs,
  nextDueMs,
  parseBackupName,
  parseSchedule,
  surplusBackups,
} from '../backup/index.ts';
import { type ScheduledTargetOptions, scheduledTarget } from '../backup/scheduled-target.ts';
import type { LeaderContext } from '../client/types.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { type Clock, isFromFuture } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { metrics } from '../lib/metrics/registry.ts';
import { destinationWarning, type EpochBackup, expiredDamaged, isOwnBackup, readEpochs } from './backup-epochs.ts';
import { addBackupMetrics } from './backup-metrics.ts';
import { type SnapshotSource, takeSnapshot } from './cluster/snapshot-source.ts';
import { writeBackup } from './cluster/write-backup.ts';

const retryMs = 60_000;
/** A timer does not follow a corrected clock, so the schedule is checked at least this often. */
const longestTimerMs = 15 * 60_000;
const defaultKeep = 7;

export interface BackupLoopOptions extends ScheduledTargetOptions {
  readonly notBefore?: string | undefined;
  readonly schedule: string;
  readonly keep?: number | undefined;
  readonly compression?: Compression | undefined;
  readonly target: BackupTarget;
  readonly source: SnapshotSource;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface BackupLoopStatus {
  lastName?: string;
  lastAt?: string;
  nextAt?: string;
  /** The error of the last attempt if it failed, or a notice that the newest backup is damaged. */
  problem?: string;
  /** A warning about damaged, foreign or unreadable backups in the destination. */
  warning?: string;
}

export function startBackupLoop(
  { signal }: Pick<LeaderContext, 'signal'>,
  options: BackupLoopOptions,
): BackupLoopStatus {
  const target = scheduledTarget(options.target, options);
  const { source, clock, logger, keep = defaultKeep, compression = 'zstd' } = options;
  const schedule = parseSchedule(options.schedule);
  const status: BackupLoopStatus = {};
  const { clusterId, epoch = 1 } = source.identity;
  const epochs = new Map<string, number>();
  /** The names of the backups that count for the schedule and retention, the newest last. */
  let counted: string[] = [];
  let cancel = () => {};
  let hasWarned = false;
  /** Set while a damaged backup is newer than the last intact one. */
  let damageProblem: string | undefined;

  /**
   * Backups dated in the future count for neither schedule nor retention. They are kept, because this clock may be
   * wrong.
   */
  const withoutFuture = (stored: readonly EpochBackup[]) => {
    const future = stored.filter(({ takenAt }) => isFromFuture(Date.parse(takenAt), clock.nowMs()));
    if (future.length > 0 && !hasWarned)
      logger.warn(
        { backup: future[0]!.name, count: future.length },
        "ignoring backups that are dated in the future: check this master's clock, and delete those backups if the clock is correct",
      );
    hasWarned = future.length > 0;
    return stored.filter((backup) => !future.includes(backup));
  };
  /**
   * Lists the destination, and reads the manifests of `reread` again to detect damage. `own` holds the backups that
   * count for the schedule and for retention.
   */
  const survey = async (reread: readonly string[]) => {
    const named = (await options.target.list()).flatMap(({ name }) => parseBackupName(name) ?? []);
    const ofCluster = named.filter((backup) => backup.clusterId === clusterId);
    const all = await readEpochs(target, ofCluster, epochs, new Set(reread));
    const warning = destinationWarning(all, epoch, target.description);
    if (warning === undefined) delete status.warning;
    else status.warning = warning;
    const { revision } = source.store.stateHash();
    const past = withoutFuture(all.filter(({ scheduled }) => scheduled || !options.keepManual));
    const own = past.filter((backup) => isOwnBackup(backup, { epoch, revision }));
    counted = own.toSorted((a, b) => a.takenAt.localeCompare(b.takenAt)).map(({ name }) => name);
    return { past, own, damaged: past.filter((backup) => backup.epoch === 'damaged') };
  };
  const makeOne = async (): Promise<void> => {
    const { name: plainName, manifest, trailer } = await writeBackup(target, await takeSnapshot(source), compression);
    const name = target.storedName(plainName);
    epochs.set(name, epoch);
    status.lastName = name;
    status.lastAt = manifest.takenAt;
    logger.info({ backup: name, target: target.description, bytes: trailer.storedBytes }, 'backup made');
    const { own, damaged } = await survey([...counted, name]);
    for (const surplus of [...surplusBackups(own, clusterId, keep), ...expiredDamaged(damaged, own, keep)])
      await target.remove(surplus);
  };
  /** The wait doubles with each damaged backup since the last good one, until it reaches the schedule's interval. */
  const earliestRetryMs = (damaged: readonly EpochBackup[], lastMs = 0): number => {
    const timesMs = damaged.map(({ takenAt }) => Date.parse(takenAt)).filter((takenMs) => takenMs > lastMs);
    if (timesMs.length === 0) return 0;
    const newestMs = timesMs.reduce((a, b) => Math.max(a, b));
    return Math.min(newestMs + backoffMs(timesMs.length - 1, retryMs), nextDueMs(schedule, newestMs, newestMs));
  };
  /** Returns the time at which the next backup is due. It is in the past if the backup is late. */
  const plan = async (): Promise<number> => {
    const { past, own, damaged } = await survey(counted.slice(-1));
    const lastMs = own.length === 0 ? undefined : Math.max(...own.map(({ takenAt }) => Date.parse(takenAt)));
    // `notBefore` applies only while `past` holds no backup with this cluster ID, because a restored cluster may have
    // inherited it from the original.
    const notBefore = past.length === 0 ? options.notBefore : undefined;
    if (lastMs !== undefined) status.lastAt = new Date(lastMs).toISOString();
    else if (damaged.length > 0) delete status.lastAt;
    if (damaged.some(({ name }) => name === status.lastName)) delete status.lastName;
    const isNewestDamaged = damaged.some(({ takenAt }) => Date.parse(takenAt) > (lastMs ?? 0));
    damageProblem = isNewestDamaged ? 'the newest backup is damaged' : undefined;
    const dueMs = lastMs === undefined ? firstDueMs(notBefore, clock.nowMs()) : nextDueMs(schedule, lastMs, lastMs);
    const nextMs = Math.max(dueMs, earliestRetryMs(damaged, lastMs));
    if (!Number.isFinite(nextMs)) throw new Error(`the schedule "${options.schedule}" names no day that exists`);
    status.nextAt = new Date(nextMs).toISOString();
    return nextMs;
  };
  const round = async (): Promise<void> => {
    if (signal.aborted) return;
    let waitMs = retryMs;
    try {
      let nextMs = await plan();
      if (nextMs <= clock.nowMs() && !signal.aborted) {
        await makeOne();
        nextMs = await plan();
        // If the target does not list the new backup yet, this prevents another backup every second.
        if (nextMs <= clock.nowMs()) nextMs = nextDueMs(schedule, clock.nowMs(), clock.nowMs());
      }
      waitMs = Math.min(Math.max(1_000, nextMs - clock.nowMs()), longestTimerMs);
      if (damageProblem === undefined) delete status.problem;
      else status.problem = damageProblem;
    } catch (error) {
      status.problem = error instanceof Error ? error.message : String(error);
      if (!signal.aborted)
        logger.warn({ reason: status.problem, target: target.description, retryMs }, 'backup failed');
    }
    if (!signal.aborted) cancel = clock.setTimer(waitMs, () => void round());
  };

  addBackupMetrics(metrics, status, clock, signal);
  signal.addEventListener('abort', () => cancel(), { once: true });
  void round();
  return status;
}
