/**
 * Decides which log files must be kept. Log rotation and pod removal check here before they delete or compress a file;
 * an unsent file is deleted later, once it has been sent. Kept files share a disk limit. Beyond it the oldest are
 * deleted, and each affected pipeline is notified of the number and time range of the lost lines.
 */
import { rm, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { countUnsent, timeText } from './files/count-lines.ts';
import { keyOf } from './files/log-folder.ts';
import type { FilePosition, Positions } from './files/positions.ts';
import type { RemovedLog, RemovedLogs } from './files/removed-logs.ts';
import { type LoggedContainer, type RunningPipeline, sinceMsOf, sourceOf } from './running-pipeline.ts';

/** Logs of deleted pods are removed after this time even if they are unsent. */
const maxRemovedMs = 24 * 3_600_000;
const maxRemovedLogs = 1_000;

export interface KeptFilesOptions {
  readonly node: string;
  /** The disk limit for rotated files that are kept because they are unsent, plus the logs of deleted pods. */
  readonly maxKeptBytes: number;
  /** The minimum time to keep the logs of deleted pods, unless the limits on disk use, age or number are exceeded. */
  readonly removedPodLogMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly positions: Positions;
  readonly removed: RemovedLogs;
  readonly containers: ReadonlyMap<string, LoggedContainer>;
  readonly pipelines: ReadonlyMap<string, RunningPipeline>;
  /** Whether the complete list of pipelines has been received from a master. */
  isKnown(): boolean;
  onDeleted(log: RemovedLog): void;
  /** Called when lines were deleted before the pipeline had sent them. */
  onMissing?(pipeline: LogPipeline, lines: number): void;
}

/** A file or pod log that may be deleted to meet the disk limit. */
interface Kept {
  readonly sizeBytes: number;
  readonly sinceMs: number;
  /** Deletes the file or pod log, and records its unsent lines as a gap. */
  readonly delete: () => Promise<void>;
}

const nothingSent: FilePosition = { stdout: 0, stderr: 0 };

export class KeptFiles {
  readonly #options: KeptFilesOptions;
  /** The files to delete as soon as they have been sent. */
  readonly #due = new Set<string>();
  readonly #removed = new Set<RemovedLog>();
  #isLooking = false;

  constructor(options: KeptFilesOptions) {
    this.#options = options;
  }

  /**
   * Whether every pipeline that reads the file has sent its current content. While the list of pipelines is unknown, it
   * is false if any positions are saved.
   */
  async isSent(path: string): Promise<boolean> {
    const { positions, isKnown } = this.#options;
    if (!isKnown() && !positions.isEmpty) return false;
    return (await this.#missing(path)).length === 0;
  }

  /** Whether the caller may delete the file. If not, this class deletes it once it has been sent. */
  async mayDelete(path: string): Promise<boolean> {
    if (this.#due.has(path)) return false;
    if (await this.isSent(path)) return true;
    this.#due.add(path);
    return false;
  }

  addRemoved(log: RemovedLog): void {
    this.#removed.add(log);
  }

  /** The kept logs of deleted pods. */
  get removedLogs(): readonly RemovedLog[] {
    return [...this.#removed];
  }

  /**
   * Deletes the files that have been sent, and enforces the disk limit and the limits on the age and number of deleted
   * pods' logs. Does nothing if a run is in progress.
   */
  async look(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      await this.#makeRoom([...(await this.#lookAtDue()), ...(await this.#lookAtRemoved())]);
    } catch (error) {
      this.#options.logger.warn({ err: error }, 'cannot clean up the kept log files');
    } finally {
      this.#isLooking = false;
    }
  }

  async #lookAtDue(): Promise<Kept[]> {
    const kept: Kept[] = [];
    for (const path of this.#due) {
      const stats = await stat(path).catch(() => undefined);
      const remove = async (): Promise<void> => {
        await this.#recordGaps(path);
        this.#due.delete(path);
        await rm(path, { force: true });
      };
      if (!stats || (await this.isSent(path))) await remove();
      else kept.push({ sizeBytes: stats.size, sinceMs: stats.mtimeMs, delete: remove });
    }
    return kept;
  }

  async #lookAtRemoved(): Promise<Kept[]> {
    const { clock, removedPodLogMs, removed } = this.#options;
    const kept: Kept[] = [];
    let excess = this.#removed.size - maxRemovedLogs;
    for (const log of this.#removed) {
      const ageMs = clock.nowMs() - log.removedAtMs;
      const isDue = ageMs >= removedPodLogMs && (await every(await removed.files(log), (path) => this.isSent(path)));
      if (isDue || ageMs >= maxRemovedMs || excess-- > 0) await this.#deleteRemoved(log);
      else kept.push({ sizeBytes: log.sizeBytes, sinceMs: log.removedAtMs, delete: () => this.#deleteRemoved(log) });
    }
    return kept;
  }

  async #deleteRemoved(log: RemovedLog): Promise<void> {
    const { removed, positions, onDeleted } = this.#options;
    for (const path of await removed.files(log)) {
      await this.#recordGaps(path);
      const key = await keyOf(path);
      if (key !== undefined) positions.forget(key);
    }
    this.#removed.delete(log);
    await removed.delete(log);
    onDeleted(log);
  }

  async #makeRoom(kept: readonly Kept[]): Promise<void> {
    const { maxKeptBytes, logger } = this.#options;
    let bytes = kept.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    for (const one of kept.toSorted((a, b) => a.sinceMs - b.sinceMs)) {
      if (bytes <= maxKeptBytes) return;
      logger.info({ bytes, maxKeptBytes }, 'deleting the oldest kept logs: their disk limit is exceeded');
      await one.delete();
      bytes -= one.sizeBytes;
    }
  }

  /** Records a gap for each pipeline that has not sent all of the file. */
  async #recordGaps(path: string): Promise<void> {
    const { positions, node, onMissing } = this.#options;
    const container = this.#containerOf(path);
    for (const { name, pipeline, shipper } of await this.#missing(path)) {
      const note = async (): Promise<void> => {
        const key = await keyOf(path);
        const end = await sizeOf(path);
        if (key === undefined || !container) return;
        const since = BigInt(sinceMsOf(pipeline)) * 1_000_000n;
        const { lines, firstNs, lastNs } = await countUnsent(path, positions.get(name, key) ?? nothingSent, since);
        const source = sourceOf(node, container, Number.parseInt(basename(path), 10));
        const gap = { lines, from: timeText(firstNs), to: timeText(lastNs), source };
        if (lines > 0) onMissing?.(pipeline, lines);
        positions.set(name, [[key, { stdout: end, stderr: end, ...(lines > 0 && { gap }) }]]);
      };
      await (shipper ? shipper.whileStill(note) : note());
    }
  }

  /** Returns the pipelines that read the file and have not sent all of it. */
  async #missing(path: string): Promise<RunningPipeline[]> {
    const { positions, pipelines, containers } = this.#options;
    // A file is compressed only after it has been sent.
    if (path.endsWith('.gz')) return [];
    const container = this.#containerOf(path);
    const key = container && (await keyOf(path));
    if (!container || key === undefined) return [];
    const end = await sizeOf(path);
    return [...pipelines.values()].filter((running) => {
      const { stdout, stderr } = positions.get(running.name, key) ?? nothingSent;
      const isTaken = [...running.containers].some((one) => containers.get(one) === container);
      return isTaken && Math.min(stdout, stderr) < end;
    });
  }

  #containerOf(path: string): LoggedContainer | undefined {
    const folder = dirname(path);
    for (const container of this.#options.containers.values()) if (container.folder === folder) return container;
    return undefined;
  }
}

async function sizeOf(path: string): Promise<number> {
  return (await stat(path).catch(() => undefined))?.size ?? 0;
}

async function every<T>(all: readonly T[], holds: (one: T) => Promise<boolean>): Promise<boolean> {
  for (const one of all) if (!(await holds(one))) return false;
  return true;
}
