/**
 * Rotates the logs of all running containers. It runs independently of the other housekeeping, so a container that
 * floods its log cannot delay eviction. During a flood, logs are checked more often.
 */
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { containerLogPath } from '../pod/container-spec.ts';
import type { PodWorker } from '../pod/worker.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { PodStorage } from '../volumes/pod-storage.ts';
import { type KeptLogs, type RotationLimits, rotateLog } from './log-rotation.ts';

/** A log that is larger than this multiple of its limit when it is checked counts as a flood. */
const FLOOD_FACTOR = 2;
const FLOOD_INTERVAL_MS = 1_000;

export interface LogKeeperOptions {
  readonly limits: RotationLimits;
  /** Tracks the files that log pipelines have not sent yet. */
  readonly kept?: (KeptLogs & { look(): Promise<void> }) | undefined;
  readonly runtime: Runtime;
  readonly storage: PodStorage;
  readonly workers: ReadonlyMap<string, PodWorker>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class LogKeeper {
  readonly #options: LogKeeperOptions;
  #isRunning = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: LogKeeperOptions) {
    this.#options = options;
  }

  /** Runs one round, unless one is in progress. Failures are retried in the next round. */
  async look(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    const isFlooded = await this.#rotateAll();
    await this.#options.kept?.look();
    this.#isRunning = false;
    if (isFlooded) this.#cancelTimer = this.#options.clock.setTimer(FLOOD_INTERVAL_MS, () => void this.look());
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#isRunning = true;
  }

  async #rotateAll(): Promise<boolean> {
    const { limits, kept, workers, storage, runtime, clock, logger } = this.#options;
    let isFlooded = false;
    for (const { pod, seen } of workers.values()) {
      const folder = storage.logDirectory(pod.metadata);
      for (const { id, name, attempt, state } of seen.containers) {
        if (state !== 'running') continue;
        const path = join(folder, containerLogPath(name, attempt));
        try {
          const bytes = await rotateLog(path, limits, clock.nowMs(), () => runtime.reopenLog(id), kept);
          if (bytes > limits.maxBytes * FLOOD_FACTOR) isFlooded = true;
        } catch (error) {
          logger.warn({ err: error, path }, 'cannot rotate the container log');
        }
      }
    }
    return isFlooded;
  }
}
