/** What a node does for itself while pods run: keeps logs and images within bounds and, when it is short of something, gives up pods. */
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
import { ImageCollector } from './image-collector.ts';
import { LogKeeper } from './log-keeper.ts';
import type { ContainerLog, LogLinks } from './log-links.ts';
import { DEFAULT_ROTATION } from './log-rotation.ts';
import { ProcessLimits, type ProcessLimitsOptions } from './process-limits.ts';

const MIN_ROUND_MS = 5_000;
const IMAGE_INTERVAL_MS = 300_000;
const FORGOTTEN_INTERVAL_MS = 20_000;
/** As many as kubelet reports; the largest ones. */
const REPORTED_IMAGES = 50;
const NAMES_PER_IMAGE = 5;

export interface HousekeepingSettings extends LogSettings, EvictionSettings {
  /** How long a condition stays after what caused it is over. Default 5 minutes. */
  readonly evictionPressureTransitionSeconds?: number;
  /** Percent of the images' disk in use. Default 85 and 80. */
  readonly imageGcHighThresholdPercent?: number;
  readonly imageGcLowThresholdPercent?: number;
  /** Absent: unused images stay while the disk has room. */
  readonly imageMaximumGcAgeSeconds?: number;
  /** Of one container. Default 10 MiB and 5. */
  readonly containerLogMaxBytes?: number;
  readonly containerLogMaxFiles?: number;
}

export interface HousekeepingOptions {
  readonly settings: HousekeepingSettings;
  readonly dataDir: string;
  readonly runtime: Runtime;
  readonly storage: PodStorage;
  readonly keptLogs: KeptFiles | undefined;
  readonly logLinks?: LogLinks | undefined;
  readonly stats: StatsCollector;
  readonly workers: ReadonlyMap<string, PodWorker>;
  /** Every image that was on the node at that moment. */
  readonly onImages: (ids: ReadonlySet<string>, listedAtMs: number) => void;
  /** By the agent, of an image by its id. */
  readonly wasPulled: (id: string) => boolean;
  readonly cgroups: ProcessLimitsOptions['cgroups'];
  /** A pod has as many processes as it may have. */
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
      highPercent: settings.imageGcHighThresholdPercent ?? 85,
      lowPercent: settings.imageGcLowThresholdPercent ?? 80,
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
      signals: () => readSignals(dataDir, this.#images.path),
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

  /** For the node's status. */
  get images(): ContainerImage[] {
    return this.#images.images
      .toSorted((a, b) => b.sizeBytes - a.sizeBytes)
      .slice(0, REPORTED_IMAGES)
      .map(({ digests, tags, sizeBytes }) => ({ names: [...digests, ...tags].slice(0, NAMES_PER_IMAGE), sizeBytes }));
  }

  /** Images have come or gone: the next round looks. */
  imagesChanged(): void {
    this.#imagesDueMs = 0;
  }

  stop(): void {
    this.#logs.stop();
  }

  /** As of the last round. */
  get pressure(): Pressure {
    return this.#pressure;
  }

  /** One round, not two at a time: a runtime that hangs holds up this, and nothing else. What fails is tried again in the next one. */
  async look(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    // A node that is not ready is looked at more often than this is worth.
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
        // Before it looks: what changes meanwhile is for the next round.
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
      this.#options.logger.warn({ err: error }, `housekeeping of ${what} failed`);
    }
  }
}

/** By the full names and ids that the runtime has for them. */
export function usedImages(workers: Iterable<Pick<PodWorker, 'seen' | 'pod'>>): Set<string> {
  const used = new Set<string>();
  for (const { seen, pod } of workers) {
    for (const { image, imageId } of seen.containers) used.add(image).add(imageId);
    // Those of containers that are still to be made, and of volumes.
    const { initContainers = [], containers, volumes = [] } = pod.spec;
    const wanted = [...initContainers, ...containers].map(({ image }) => image);
    for (const name of [...wanted, ...volumes.map(({ image }) => image?.reference)])
      if (name) used.add(normalizeReference(name));
  }
  return used;
}
