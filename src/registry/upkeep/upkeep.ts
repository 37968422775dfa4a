/**
 * The leader's registry maintenance. It re-replicates blobs, and removes unneeded ones, first from the cluster state
 * and then from disks. It also evicts cached images that exceed their cache's size. A pass runs on a timer and when
 * images, tags, blobs, settings or node readiness change. A periodic audit compares the disks with the records.
 */

import type { Node } from '../../api/generated/types/core-v1.ts';
import { registryResources, unrecordedLayersAnnotation } from '../../api/image-registry/types.ts';
import { isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import { EventRecorder } from '../../client/events.ts';
import type { ApiClient } from '../../client/types.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { pinMs } from '../blobs/blob-folder.ts';
import type { KeptBlobs } from '../blobs/kept-blobs.ts';
import type { DiskStore, NodeAddress } from '../blobs/node-store.ts';
import { cacheNamespace, isCached, placeOf } from '../cache/cached-name.ts';
import { planEviction } from '../cache/eviction.ts';
import { Catalog } from '../catalog/catalog.ts';
import { holdMs } from '../holds.ts';
import { imagesInUse, type UsingPods } from '../pods-using.ts';
import { imageKey, isPushed, type RegistryState } from '../reconcile/manifest-copy.ts';
import { readState } from '../reconcile/survey.ts';
import { type CacheSettings, readSettings } from '../settings.ts';
import { auditDisks } from './audit.ts';
import { EpochSync } from './epoch-sync.ts';
import { type NodeFacts, neededBlobs, neededKey, type Observed, type Plan, planUpkeep } from './plan.ts';

/** Changes within this time share one pass. */
const settleMs = 1_000;
/**
 * After a pass, one triggered by a change waits this many times its duration, up to `maxRestMs`, so that constant
 * pushes to a large registry do not saturate the leader.
 */
const restFactor = 20;
const maxRestMs = 20_000;
const retryMs = 10_000;
/**
 * The longest interval between audits of the disks. Some changes, such as a node becoming ready, trigger one sooner.
 */
const auditMs = 600_000;
/**
 * An audit connects to every node. Each node beyond `nodesWithoutPause` adds this much to the minimum pause between
 * audits.
 */
const auditPauseMsPerNode = 100;
const nodesWithoutPause = 20;
/**
 * Limits a new leader's pause before its first audit. Otherwise leaders that change often would never audit a large
 * cluster.
 */
const maxFirstPauseMs = 30_000;
const copiesAtOnce = 2;

export interface UpkeepOptions {
  readonly client: ApiClient;
  readonly blobs: KeptBlobs;
  readonly store: DiskStore;
  readonly nodes: () => Promise<readonly NodeAddress[]>;
  readonly pods: UsingPods;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

export class Upkeep {
  readonly #options: UpkeepOptions;
  readonly #catalog: Catalog;
  readonly #copying = new Semaphore(copiesAtOnce);
  readonly #sync: EpochSync;
  readonly #events: EventRecorder;
  /** Images whose missing layers have been reported. */
  #incomplete = new Set<string>();
  /**
   * The value of each Node's {@link unrecordedLayersAnnotation} that this leader last saw in a watch event or wrote.
   */
  readonly #unrecorded = new Map<string, string | undefined>();
  #isAuditDue = false;
  #cancelTimer: (() => void) | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #nextAuditMs = 0;
  /** When the last audit ended, or when this leader started. */
  #auditedMs: number;
  #maxPauseMs = maxFirstPauseMs;
  #restMs = 0;
  #running = false;
  #again = false;

  constructor(options: UpkeepOptions) {
    this.#options = options;
    this.#auditedMs = options.clock.monotonicMs();
    this.#catalog = new Catalog(options.client);
    this.#sync = new EpochSync(options);
    this.#events = new EventRecorder({ client: options.client, component: 'image-registry', logger: options.logger });
  }

  start(): void {
    const { signal } = this.#options;
    const readiness = new Map<string, boolean>();
    const look = () => this.#lookSoon();
    void this.#follow(registryResources.images, look);
    void this.#follow(registryResources.tags, look);
    void this.#follow(registryResources.blobs, (_, isGone) => {
      // Schedule an audit when a record is deleted. Records are also deleted with their namespace, and only an audit
      // then removes the files.
      this.#isAuditDue ||= isGone;
      look();
    });
    void this.#follow(registryResources.registries, look);
    void this.#follow(resources.nodes, (node: Node, isGone) => {
      const name = node.metadata?.name ?? '';
      if (isGone) this.#unrecorded.delete(name);
      else this.#unrecorded.set(name, node.metadata?.annotations?.[unrecordedLayersAnnotation]);
      const isReady = !isGone && factsOf(node).isReady;
      if (readiness.get(name) === isReady) return;
      readiness.set(name, isReady);
      // A node that becomes ready may have a different disk.
      this.#isAuditDue ||= isReady;
      look();
    });
    signal.addEventListener('abort', () => this.#cancelTimer?.(), { once: true });
    look();
  }

  /** Runs one reconciliation pass, and returns the time at which the next is due. */
  async pass(): Promise<number> {
    const { clock, logger } = this.#options;
    const { copies, caches } = await readSettings(this.#options.client);
    await this.#evict(caches);
    const state = await readState(this.#catalog);
    const observed = await this.#observe(state);
    // Update the nodes' epoch files first, because copying blobs may take long.
    const isSynced = await this.#sync.run(state);
    this.#reportMissing(state, observed);
    const plan = planUpkeep(observed, copies, holdMs);
    let hasFailed = false;
    const copy = (one: Plan['copy'][number]) =>
      this.#copy(one).catch((error: Error) => {
        // A failure triggers an audit, because the record may name a node that has lost the file.
        hasFailed = true;
        logger.warn(
          { digest: one.blob.spec.digest, reason: error.message },
          'cannot create the missing copies of an image blob',
        );
      });
    await Promise.all([
      ...plan.copy.map((one) => this.#copying.run(() => copy(one))),
      ...plan.trim.map(({ blob, keep }) =>
        this.#catalog.changeNodes(blob, (nodes) => nodes.filter((one) => keep.includes(one))),
      ),
      ...plan.remove.map((blob) => this.#catalog.removeBlob(blob)),
    ]);
    const hasRemoved = plan.remove.length + plan.trim.length > 0;
    // Caps the time of the next audit, in case the clock was set back.
    this.#nextAuditMs = Math.min(this.#nextAuditMs, clock.nowMs() + Math.max(auditMs, pinMs));
    if (hasRemoved || hasFailed || this.#isAuditDue || clock.nowMs() >= this.#nextAuditMs)
      await this.#auditUnlessPausing(observed.nodes.size);
    // Audit sooner if a blob has no recorded copy, because pulls of it fail until an audit finds it on a disk again.
    if (observed.blobs.some(({ spec }) => spec.nodes.length === 0))
      this.#nextAuditMs = Math.min(this.#nextAuditMs, clock.nowMs() + pinMs);
    const retryAtMs = hasFailed || !isSynced ? clock.nowMs() + retryMs : Number.POSITIVE_INFINITY;
    return Math.min(plan.nextMs ?? Number.POSITIVE_INFINITY, retryAtMs, this.#nextAuditMs);
  }

  async #auditUnlessPausing(nodes: number): Promise<void> {
    const { clock } = this.#options;
    const pauseMs = Math.min(this.#maxPauseMs, (nodes - nodesWithoutPause) * auditPauseMsPerNode);
    const leftMs = this.#auditedMs + pauseMs - clock.monotonicMs();
    this.#isAuditDue = false;
    if (leftMs > 0) {
      this.#nextAuditMs = clock.nowMs() + leftMs;
      return;
    }
    const isComplete = await this.audit();
    this.#maxPauseMs = auditMs;
    this.#auditedMs = clock.monotonicMs();
    this.#nextAuditMs = clock.nowMs() + (isComplete ? auditMs : pinMs);
  }

  /** Reconciles records with disks (`audit-plan.ts`). Returns false if some steps must be retried. */
  async audit(): Promise<boolean> {
    const { copies } = await readSettings(this.#options.client);
    const onUnrecorded = (node: string, layers: number) => this.#reportUnrecorded(node, layers);
    return auditDisks({ ...this.#options, catalog: this.#catalog, sync: this.#sync, onUnrecorded }, copies);
  }

  async #reportUnrecorded(name: string, layers: number): Promise<void> {
    const value = layers > 0 ? String(layers) : undefined;
    if (this.#unrecorded.get(name) === value) return;
    const patch = { metadata: { annotations: { [unrecordedLayersAnnotation]: value ?? null } } };
    await this.#options.client.patch(resources.nodes, { name }, 'merge', patch).then(
      () => this.#unrecorded.set(name, value),
      (error: unknown) => (isReason(error, 'NotFound') ? undefined : Promise.reject(error)),
    );
  }

  /** Records an event when a pushed image is first seen to have a layer whose record lists no existing node. */
  #reportMissing({ blobs, images }: RegistryState, { nodes }: Observed): void {
    const lost = blobs.filter(({ spec }) => !spec.nodes.some((name) => nodes.has(name)));
    const keys = new Set(lost.map(({ metadata, spec }) => neededKey(metadata?.namespace, spec.digest)));
    const before = this.#incomplete;
    this.#incomplete = new Set();
    for (const image of keys.size === 0 ? [] : images.filter(isPushed)) {
      const { metadata, spec } = image;
      const missing = spec.blobs?.find((digest) => keys.has(neededKey(metadata?.namespace, digest)));
      if (missing === undefined) continue;
      const name = imageKey(metadata?.namespace, spec);
      this.#incomplete.add(name);
      if (before.has(name)) continue;
      const message = `no node has layer ${missing} of ${name}: bring back the disk that held the layer, or push the image again`;
      this.#events.record(image as TypedObject, 'Warning', 'LayerMissing', message);
    }
  }

  /**
   * Evicts unused images from caches that exceed their size limit, and those of registries that are no longer cached.
   */
  async #evict(caches: readonly CacheSettings[]): Promise<void> {
    const { pods, logger } = this.#options;
    const [images, tags, blobs] = await Promise.all([
      this.#catalog.images(cacheNamespace),
      this.#catalog.tags(cacheNamespace),
      this.#catalog.blobs(cacheNamespace),
    ]);
    const cached = { images: images.filter(isCached), tags: tags.filter(isCached), blobs };
    if (cached.images.length === 0) return;
    const gone = planEviction(cached, caches, imagesInUse(await pods()));
    await Promise.all(gone.tags.map(({ spec }) => this.#catalog.removeTag(placeOf(spec), spec.tag)));
    await Promise.all(gone.images.map(({ spec }) => this.#catalog.removeImage(placeOf(spec), spec.digest)));
    for (const { spec } of gone.tags)
      logger.info({ image: `${spec.repository}:${spec.tag}` }, 'evicted an image from the cache of other registries');
  }

  async #observe({ blobs, images }: RegistryState): Promise<Observed> {
    const { client, clock } = this.#options;
    const { items: nodes } = await client.list<TypedObject & Node>(resources.nodes, {
      resourceVersion: '0',
      lean: true,
    });
    return {
      blobs,
      needed: neededBlobs(images),
      nodes: new Map(nodes.map((node) => [node.metadata?.name ?? '', factsOf(node)])),
      nowMs: clock.nowMs(),
    };
  }

  async #copy({ blob, holders }: Plan['copy'][number]): Promise<void> {
    const { blobs, nodes, logger } = this.#options;
    const { digest, sizeBytes } = blob.spec;
    const from = (await nodes()).filter(({ name }) => holders.includes(name));
    const copies = await blobs.copy(digest, sizeBytes, from);
    if (copies.length <= holders.length) return;
    logger.info({ digest, nodes: copies }, 'a blob has been copied to more nodes');
    await this.#catalog.changeNodes(blob, () => copies);
  }

  async #follow<T>(resource: GroupVersionResource, onChange: (object: T, isGone: boolean) => void): Promise<void> {
    const { client, signal, clock, logger } = this.#options;
    while (!signal.aborted) {
      try {
        const { resourceVersion } = await client.list(resource, { limit: 1 });
        for await (const { type, object } of client.watch(resource, { resourceVersion, lean: true, signal }))
          if (type === 'ERROR') break;
          else if (type !== 'BOOKMARK') onChange(object as T, type === 'DELETED');
        // Run a pass to cover the changes missed between two watches.
        this.#lookSoon();
      } catch (error) {
        if (!signal.aborted)
          logger.debug({ reason: (error as Error).message }, 'registry: a watch failed; restarting it');
      }
      await sleep(settleMs, { clock });
    }
  }

  #lookSoon(): void {
    this.#lookIn(Math.max(settleMs, this.#restMs));
  }

  #lookIn(delayMs: number): void {
    const { clock, signal } = this.#options;
    const dueMs = clock.monotonicMs() + delayMs;
    if (signal.aborted || dueMs >= this.#dueMs) return;
    this.#cancelTimer?.();
    this.#dueMs = dueMs;
    this.#cancelTimer = clock.setTimer(delayMs, () => {
      this.#dueMs = Number.POSITIVE_INFINITY;
      void this.#look();
    });
  }

  async #look(): Promise<void> {
    const { clock, logger, signal } = this.#options;
    if (this.#running) {
      this.#again = true;
      return;
    }
    this.#running = true;
    const startedMs = clock.monotonicMs();
    try {
      const nextMs = await this.pass();
      this.#lookIn(Math.max(settleMs, Math.min(auditMs, nextMs - clock.nowMs())));
    } catch (error) {
      if (signal.aborted) return;
      // The registry's resource types do not exist yet right after a cluster is created.
      if (isReason(error, 'NotFound')) return this.#lookIn(settleMs);
      logger.warn({ reason: (error as Error).message }, 'registry: maintenance failed; retrying later');
      this.#lookIn(retryMs);
    } finally {
      this.#running = false;
      this.#restMs = Math.min(maxRestMs, restFactor * (clock.monotonicMs() - startedMs));
      if (this.#again) this.#lookSoon();
      this.#again = false;
    }
  }
}

function factsOf({ status, metadata }: Node): NodeFacts {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const since = ready?.lastTransitionTime ?? metadata?.creationTimestamp;
  return { isReady: ready?.status === 'True', sinceMs: Date.parse(String(since)) || 0 };
}
