/**
 * The node's periodic maintenance, such as rotating logs, removing unused images and evicting pods under node pressure.
 */
import type { ContainerImage } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import { normalizeReference } from '../../lib/image-reference.ts';
import type { Logger } from '../../lib/logger.ts';
import type { KeptFiles } from '../../log-agent/index.ts';
import { EvictionManager } from '../eviction/eviction-manager.ts';
import { readSignals } from '../eviction/signals.ts';
import { DEFAULT_HOLD_MS, DEFAULT_THRESHOLDS, NO_PRESSURE, type Pressure } from '../eviction/thresholds.ts';
import type { EvictionSettings } from '../eviction/tracker.ts';
import type { LogSettings } from '../logs/node-logs.ts';
import { sampledPod } from '../node-pages.ts';
import { containerLogPath } from '../pod/container-spec.ts';
import type { PodWorker } from '../pod/worker.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { StatsCollector } from '../stats/collector.ts';
import type { PodStorage } from '../volumes/pod-storage.ts';
import { ImageCollector, type ImageCollectorOptions } from './image-collector.ts';
import { defaultImageGcThresholds } from './image-gc-thresholds.ts';
import { LogKeeper } from './log-keeper.ts';
import type { ContainerLog, LogLinks } from './log-links.ts';
import { DEFAULT_ROTATION } from './log-rotation.ts';
import { ProcessLimits, type ProcessLimitsOptions } from './process-limits.ts';

const MIN_ROUND_MS = 5_000;
const IMAGE_INTERVAL_MS = 300_000;
const FORGOTTEN_INTERVAL_MS = 20_000;
/** The node status lists this many of the largest images, like kubelet. */
const REPORTED_IMAGES = 50;
const NAMES_PER_IMAGE = 5;

export interface HousekeepingSettings extends LogSettings, EvictionSettings {
  /** How long a pressure condition stays set after its cause has cleared. Default 5 minutes. */
  readonly evictionPressureTransitionSeconds?: number;
  /** Usage of the image file system, in percent, at which collection starts and stops. Default 85 and 80. */
  readonly imageGcHighThresholdPercent?: number;
  readonly imageGcLowThresholdPercent?: number;
  /**
   * How long a pulled image may stay unused before it is removed. If absent, unused images stay as long as the disk has
   * space.
   */
  readonly imageMaximumGcAgeSeconds?: number;
  /** The log limits per container. Default 10 MiB and 5 files. */
  readonly containerLogMaxBytes?: number;
  readonly containerLogMaxFiles?: number;
}

export interface HousekeepingOptions {
  readonly settings: HousekeepingSettings;
  readonly dataDir: string;
  readonly runtime: Runtime;
  readonly storage: PodStorage;
  readonly keptLogs?: KeptFiles | undefined;
  readonly logLinks?: LogLinks | undefined;
  readonly stats: StatsCollector;
  readonly workers: ReadonlyMap<string, PodWorker>;
  /** Receives the IDs of all images that were on the node at `listedAtMs`. */
  readonly onImages: (ids: ReadonlySet<string>, listedAtMs: number) => void;
  /** Whether the agent pulled the image with this ID. */
  readonly wasPulled?: ImageCollectorOptions['wasPulled'];
  readonly cgroups: ProcessLimitsOptions['cgroups'];
  /** Returns how much more memory the pods' cgroup allows, or undefined if it has no limit. */
  readonly podMemoryAvailable?: (() => Promise<number | undefined>) | undefined;
  /** Called when a pod is at or near its process limit. */
  readonly onProcessLimit: ProcessLimitsOptions['onFull'];
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Housekeeping {
  readonly #options: HousekeepingOptions;
  readonly #images: ImageCollector;
  readonly #eviction: EvictionManager;
  readonly #logs: LogKeeper;
  readonly #processes: ProcessLimits;
  #isLooking = false;
  #roundDueMs = 0;
  #imagesDueMs = 0;
  #forgottenDueMs = 0;
  #pressure = NO_PRESSURE;

  constructor(options: HousekeepingOptions) {
    this.#options = options;
    const { settings, runtime, storage, stats, workers, dataDir, clock, logger } = options;
    const limits = {
      maxBytes: settings.containerLogMaxBytes ?? DEFAULT_ROTATION.maxBytes,
      maxFiles: Math.max(2, settings.containerLogMaxFiles ?? DEFAULT_ROTATION.maxFiles),
    };
    this.#logs = new LogKeeper({ limits, kept: options.keptLogs, runtime, storage, workers, clock, logger });
    this.#processes = new ProcessLimits({
      cgroups: options.cgroups,
      pods: () => [...workers.values()].flatMap(({ admitted }) => admitted ?? []),
      onFull: options.onProcessLimit,
    });
    this.#images = new ImageCollector({
      runtime,
      used: () => usedImages(workers.values()),
      highPercent: settings.imageGcHighThresholdPercent ?? defaultImageGcThresholds.highPercent,
      lowPercent: settings.imageGcLowThresholdPercent ?? defaultImageGcThresholds.lowPercent,
      maxAgeSeconds: settings.imageMaximumGcAgeSeconds,
      onList: options.onImages,
      wasPulled: options.wasPulled,
      clock,
      logger,
    });
    this.#eviction = new EvictionManager({
      ...settings,
      thresholds: settings.evictionHard ?? DEFAULT_THRESHOLDS,
      holdMs: (settings.evictionPressureTransitionSeconds ?? DEFAULT_HOLD_MS / 1000) * 1000,
      signals: async () => readSignals(dataDir, this.#images.path, await options.podMemoryAvailable?.()),
      pods: () => workers.values(),
      usage: async (pod) => {
        const worker = workers.get(pod.metadata.uid);
        const sampled = worker && sampledPod(worker);
        return sampled && stats.usageOf(sampled);
      },
      reclaimDisk: () => this.#images.reclaim(),
      clock,
      logger,
    });
  }

  /** The largest images, for the node's status. */
  get images(): ContainerImage[] {
    return this.#images.images
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes)
      .slice(0, REPORTED_IMAGES)
      .map(({ digests, tags, sizeBytes }) => ({ names: [...digests, ...tags].slice(0, NAMES_PER_IMAGE), sizeBytes }));
  }

  /** Makes the next round list the images, because some were added or removed. */
  imagesChanged(): void {
    this.#imagesDueMs = 0;
  }

  stop(): void {
    this.#logs.stop();
  }

  /** The pressure conditions found by the last successful eviction check. */
  get pressure(): Pressure {
    return this.#pressure;
  }

  /**
   * Runs one round, unless one is in progress or began less than 5 s ago, so calls do not pile up on a hung runtime.
   * Failed steps are retried in a later round.
   */
  async look(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    // Limits the rate of rounds, because this method is called much more often while the node is not ready.
    if (this.#isLooking || nowMs < this.#roundDueMs) return;
    this.#roundDueMs = nowMs + MIN_ROUND_MS;
    this.#isLooking = true;
    await this.#round();
    this.#isLooking = false;
  }

  async #round(): Promise<void> {
    const { clock } = this.#options;
    void this.#logs.look();
    if (clock.monotonicMs() >= this.#imagesDueMs) {
      await this.#attempt('images', async () => {
        // Set before the listing, so that a change during it triggers another listing in the next round.
        this.#imagesDueMs = clock.monotonicMs() + IMAGE_INTERVAL_MS;
        await this.#images.look().catch((error: unknown) => {
          this.#imagesDueMs = 0;
          throw error;
        });
      });
    }
    if (clock.monotonicMs() >= this.#forgottenDueMs) {
      this.#forgottenDueMs = clock.monotonicMs() + FORGOTTEN_INTERVAL_MS;
      await this.#attempt('forgotten processes', async () => this.#options.runtime.endForgotten?.());
    }
    await this.#attempt('process limits', () => this.#processes.look());
    await this.#attempt('evictions', async () => {
      this.#pressure = await this.#eviction.look();
    });
    await this.#attempt('log links', async () => this.#options.logLinks?.reconcile(this.#containerLogs()));
  }

  #containerLogs(): ContainerLog[] {
    const { workers, storage } = this.#options;
    return [...workers.values()].flatMap(({ pod: { metadata }, seen }) =>
      seen.containers.map((container) => {
        const path = `${storage.logDirectory(metadata)}/${containerLogPath(container.name, container.attempt)}`;
        return { pod: metadata, container, path };
      }),
    );
  }

  async #attempt(what: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.#options.logger.warn({ err: error }, `the housekeeping step "${what}" failed`);
    }
  }
}

/** Returns the full names and IDs of the images that the pods use or will use. */
export function usedImages(workers: Iterable<Pick<PodWorker, 'seen' | 'pod'>>): Set<string> {
  const used = new Set<string>();
  for (const { seen, pod } of workers) {
    for (const { image, imageId } of seen.containers) used.add(image).add(imageId);
    // Also count the images of containers that are not created yet, and of image volumes.
    const { initContainers = [], containers, volumes = [] } = pod.spec;
    const wanted = [...initContainers, ...containers].map(({ image }) => image);
    for (const name of [...wanted, ...volumes.map(({ image }) => image?.reference)])
      if (name) used.add(normalizeReference(name));
  }
  return used;
}
