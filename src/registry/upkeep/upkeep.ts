/**
 * The leader's part of the registry: blobs get as many copies as they are to have, and blobs that nobody needs are removed, from the cluster's state first and
 * then from disks. So are images of other registries that outgrow their cache. It looks when images, blobs, settings or the readiness of nodes change, and now
 * and then compares what nodes have with what is written of them.
 */

import type { Node } from '../../api/generated/types/core-v1.ts';
import type { Image, ImageBlob } from '../../api/image-registry/types.ts';
import { registryResources } from '../../api/image-registry/types.ts';
import { isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { pinMs } from '../blobs/blob-folder.ts';
import type { KeptBlobs } from '../blobs/kept-blobs.ts';
import type { NodeAddress, NodeStore } from '../blobs/node-store.ts';
import { cacheNamespace, isCached, placeOf } from '../cache/cached-name.ts';
import { planEviction } from '../cache/eviction.ts';
import { Catalog } from '../catalog/catalog.ts';
import { holdMs } from '../holds.ts';
import { imagesInUse, type UsingPods } from '../pods-using.ts';
import { type CacheSettings, readSettings } from '../settings.ts';
import { judgeUnrecordedCopy, type NodeFacts, neededKey, type Observed, type Plan, planUpkeep } from './plan.ts';

/** Changes come in groups. */
const settleMs = 1_000;
/** After each look it rests for so many times as long as that took: a large registry under constant pushes keeps no leader busy. */
const restFactor = 20;
const maxRestMs = 20_000;
const retryMs = 10_000;
/** Between two comparisons with what is on the disks. */
const auditMs = 600_000;
const copiesAtOnce = 2;

export interface UpkeepOptions {
  readonly client: ApiClient;
  readonly blobs: KeptBlobs;
  readonly store: Pick<NodeStore, 'list' | 'remove'>;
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
  #cancelTimer: (() => void) | undefined;
  #dueMs = Number.POSITIVE_INFINITY;
  #nextAuditMs = 0;
  #restMs = 0;
  #running = false;
  #again = false;

  constructor(options: UpkeepOptions) {
    this.#options = options;
    this.#catalog = new Catalog(options.client);
  }

  start(): void {
    const { signal } = this.#options;
    const readiness = new Map<string, boolean>();
    const look = () => this.#lookSoon();
    void this.#follow(registryResources.images, look);
    void this.#follow(registryResources.blobs, look);
    void this.#follow(registryResources.registries, look);
    void this.#follow(resources.nodes, (node: Node, isGone) => {
      const name = node.metadata?.name ?? '';
      const isReady = !isGone && factsOf(node).isReady;
      if (readiness.get(name) === isReady) return;
      readiness.set(name, isReady);
      look();
    });
    signal.addEventListener('abort', () => this.#cancelTimer?.(), { once: true });
    look();
  }

  /** One look, and all that follows from it. Resolves with when to look again. */
  async pass(): Promise<number> {
    const { clock } = this.#options;
    const { copies, caches } = await readSettings(this.#options.client);
    await this.#evict(caches);
    const observed = await this.#observe();
    const plan = planUpkeep(observed, copies, holdMs);
    await Promise.all([
      ...plan.copy.map((one) => this.#copying.run(() => this.#copy(one))),
      ...plan.trim.map(({ blob, keep }) => this.#setNodes(blob, (nodes) => nodes.filter((one) => keep.includes(one)))),
      ...plan.remove.map((blob) => this.#catalog.removeBlob(blob)),
    ]);
    const hasRemoved = plan.remove.length + plan.trim.length > 0;
    // In case the clock was set back.
    this.#nextAuditMs = Math.min(this.#nextAuditMs, clock.nowMs() + Math.max(auditMs, pinMs));
    if (hasRemoved || clock.nowMs() >= this.#nextAuditMs) {
      const isComplete = await this.audit();
      this.#nextAuditMs = clock.nowMs() + (isComplete ? auditMs : pinMs);
    }
    // Pulls of a blob without any copy fail until an audit finds its disk again.
    if (observed.blobs.some(({ spec }) => spec.nodes.length === 0))
      this.#nextAuditMs = Math.min(this.#nextAuditMs, clock.nowMs() + pinMs);
    return Math.min(plan.nextMs ?? Number.POSITIVE_INFINITY, this.#nextAuditMs);
  }

  /**
   * Reconciles records with disks, and believes the disks: missing copies are struck, files that an image needs are
   * recorded again, and other files are removed. False: some could not be removed yet.
   */
  async audit(): Promise<boolean> {
    const { client, store, nodes, logger } = this.#options;
    let isComplete = true;
    const ready = await nodes();
    const disks = new Map<string, ReadonlySet<string> | undefined>();
    for (const node of ready) {
      const found = await store.list(node).catch(() => undefined);
      disks.set(node.name, found && new Set(found.map(({ digest }) => digest)));
    }
    const { copies } = await readSettings(client);
    const { needed } = await this.#observe();
    for (const node of ready) {
      const there = disks.get(node.name);
      // It keeps no images, or does not answer now.
      if (!there) continue;
      // Read after the disk: what has come since is written down already, or was asked for within the last minute.
      const records = await this.#catalog.blobs();
      const written = records.filter(({ spec }) => spec.nodes.includes(node.name));
      const wanted = new Set(written.map(({ spec }) => spec.digest));
      for (const blob of records) {
        const { digest, nodes: holders } = blob.spec;
        if (!there.has(digest) || holders.includes(node.name)) continue;
        if (!needed.has(neededKey(blob.metadata?.namespace, digest))) continue;
        const verdict = judgeUnrecordedCopy(blob, disks, copies);
        if (verdict !== 'surplus') wanted.add(digest);
        if (verdict !== 'adopt') continue;
        logger.info({ node: node.name, digest }, 'a copy of a blob was found again');
        await this.#setNodes(blob, (names) => [...new Set([...names, node.name])]);
      }
      for (const digest of there) {
        if (wanted.has(digest)) continue;
        const removed = await store.remove(node, digest).catch(() => false);
        if (removed) logger.info({ node: node.name, digest }, 'a blob that no image needs was removed');
        else isComplete = false;
      }
      const lost = written.filter(({ spec }) => !there.has(spec.digest));
      // Some may have come since the disk was read.
      const now = lost.length > 0 ? new Set((await store.list(node)).map(({ digest }) => digest)) : there;
      for (const blob of lost)
        if (!now.has(blob.spec.digest)) {
          logger.warn({ node: node.name, digest: blob.spec.digest }, 'a copy of a blob is missing');
          await this.#setNodes(blob, (names) => names.filter((name) => name !== node.name));
        }
    }
    return isComplete;
  }

  /** Images of other registries for which there is no more space. */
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
      logger.info({ image: `${spec.repository}:${spec.tag}` }, 'an image of another registry was removed to make room');
  }

  async #observe(): Promise<Observed> {
    const { client, clock } = this.#options;
    // In this order: an image that comes later has renewed its holds on blobs, so that removing them fails.
    const blobs = await this.#catalog.blobs();
    const { items: images } = await client.list<TypedObject & Image>(registryResources.images);
    const { items: nodes } = await client.list<TypedObject & Node>(resources.nodes, { resourceVersion: '0' });
    return {
      blobs,
      needed: new Set(
        images.flatMap(({ metadata, spec }) =>
          (spec.blobs ?? []).map((digest) => neededKey(metadata?.namespace, digest)),
        ),
      ),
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
    await this.#setNodes(blob, () => copies);
  }

  async #setNodes({ metadata, spec }: ImageBlob, change: (nodes: string[]) => string[]): Promise<void> {
    await this.#catalog.changeBlob(
      metadata?.namespace ?? '',
      spec.digest,
      (before) => before && { ...before, nodes: change(before.nodes) },
    );
  }

  async #follow<T>(resource: GroupVersionResource, onChange: (object: T, isGone: boolean) => void): Promise<void> {
    const { client, signal, clock, logger } = this.#options;
    while (!signal.aborted) {
      try {
        const { resourceVersion } = await client.list(resource, { limit: 1 });
        for await (const { type, object } of client.watch(resource, { resourceVersion, signal }))
          if (type === 'ERROR') break;
          else if (type !== 'BOOKMARK') onChange(object as T, type === 'DELETED');
        // What happened between two watches.
        this.#lookSoon();
      } catch (error) {
        if (!signal.aborted) logger.debug({ reason: (error as Error).message }, 'registry: a watch ended');
      }
      await new Promise<void>((resolve) => void clock.setTimer(settleMs, resolve));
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
      // In the first moments of a cluster its kinds are not there yet.
      if (isReason(error, 'NotFound')) return this.#lookIn(settleMs);
      logger.warn({ reason: (error as Error).message }, 'registry: upkeep failed and is tried again');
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
