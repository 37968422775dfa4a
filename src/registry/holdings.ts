/**
 * A namespace's images: manifests and tags in the cluster state (`catalog/`), blobs on nodes (`blobs/`), and the rules
 * that keep them consistent.
 *
 * The leader garbage-collects blobs that no manifest references (`upkeep/`). A push relies on its blobs before the
 * manifest references them, so a *hold* is recorded whenever a client uploads or checks a blob. A hold lasts for
 * {@link holdMs}, or until the manifest pushed after it is deleted. Writing it also makes a concurrent removal fail
 * with a conflict.
 */

import type { Namespace, Pod } from '../api/generated/types/core-v1.ts';
import { type Image, type ImageBlob, type ImageTag, quotaAnnotation } from '../api/image-registry/types.ts';
import { isReason } from '../api/status.ts';
import { resources, type TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { RegistryActor } from './access.ts';
import type { KeptBlob, KeptBlobs } from './blobs/kept-blobs.ts';
import { Catalog } from './catalog/catalog.ts';
import { type ManifestFacts, readManifest } from './catalog/manifest.ts';
import { type Digest, isDigest } from './digest.ts';
import { firstHolder } from './holders.ts';
import { liveHolds } from './holds.ts';
import { type UsingPods, usesOf } from './pods-using.ts';
import { parseQuota } from './quota.ts';
import { RegistryError } from './registry-error.ts';
import { fullName, type Repository } from './repository.ts';

/** Added to an object's creation time, because object timestamps have only second precision. */
const secondMs = 1_000;

type BlobSpec = ImageBlob['spec'];

export interface HoldingsOptions {
  readonly client: ApiClient;
  readonly catalog: Catalog;
  readonly blobs: KeptBlobs;
  /** Returns the pods whose images are protected from deletion. */
  readonly pods: UsingPods;
  readonly clock: Clock;
  readonly logger: Logger;
  /** If absent, the master acts as itself. */
  readonly actor?: RegistryActor | undefined;
}

export class Holdings {
  readonly catalog: Catalog;
  readonly blobs: KeptBlobs;
  readonly #options: HoldingsOptions;

  constructor(options: HoldingsOptions) {
    this.#options = options;
    this.catalog = options.actor ? new Catalog(options.client, options.actor.writer) : options.catalog;
    this.blobs = options.blobs;
  }

  /** Returns a view that makes its changes on behalf of `actor`. */
  as(actor: RegistryActor | undefined): Holdings {
    return new Holdings({ ...this.#options, actor });
  }

  /**
   * Ensures that the namespace exists before a push, creating it if the user may.
   *
   * @throws RegistryError NAME_UNKNOWN
   */
  async prepare(namespace: string, mayCreate: (namespace: string) => Promise<boolean>): Promise<void> {
    const { client, actor, logger } = this.#options;
    if (await this.#namespace(namespace)) return;
    if (!(await mayCreate(namespace)))
      throw new RegistryError(
        'NAME_UNKNOWN',
        `the namespace "${namespace}" does not exist, and you may not create it: images must belong to a namespace`,
      );
    try {
      await (actor?.writer ?? client).create(resources.namespaces, {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: namespace },
      });
      logger.info({ namespace }, 'created a namespace for its first image');
    } catch (error) {
      if (!isReason(error, 'AlreadyExists')) throw error;
    }
  }

  blob({ namespace }: Repository, digest: Digest): Promise<ImageBlob | undefined> {
    return this.catalog.blob(namespace, digest);
  }

  /**
   * Whether a ready node confirms that it still has the blob, which is then pinned. With `hold`, also records a hold
   * for a push.
   */
  async confirm({ namespace, name }: Repository, { spec }: ImageBlob, hold: boolean): Promise<boolean> {
    if ((await this.blobs.pin(spec)).length === 0) return false;
    if (hold) await this.catalog.changeBlob(namespace, spec.digest, (before) => before && this.#held(before, name));
    return true;
  }

  read({ namespace }: Repository, { spec }: ImageBlob, start: number, end: number, signal: AbortSignal) {
    const onMissing = (node: string) => {
      // Remove the node from the record, so that the leader creates a replacement copy.
      const without = (before: BlobSpec | undefined) =>
        before && { ...before, nodes: before.nodes.filter((one) => one !== node) };
      this.#options.catalog
        .changeBlob(namespace, spec.digest, without)
        .catch((error: Error) =>
          this.#options.logger.warn({ reason: error.message }, 'cannot record the loss of a blob copy'),
        );
    };
    return this.blobs.read(spec, start, end, onMissing, signal);
  }

  /** Appends data to an upload, within the namespace's quota. */
  async append(
    namespace: string,
    upload: string,
    offset: number | undefined,
    source: AsyncIterable<Buffer>,
    signal: AbortSignal,
  ): Promise<number> {
    const quota = await this.#quota(namespace);
    if (!quota) return this.blobs.append(upload, offset, source, signal);
    const [before, used] = await Promise.all([this.blobs.offset(upload), this.catalog.blobs(namespace).then(sizeOf)]);
    const limitedSource = limited(source, quota.bytes - used - before, () => quota.refusal(used));
    return this.blobs.append(upload, offset, limitedSource, signal);
  }

  /** Completes an upload. On return, the blob is on at least one node's disk and is recorded with a hold. */
  async commit({ namespace, name }: Repository, upload: string, digest: Digest): Promise<void> {
    const kept = await this.blobs.commit(upload, digest);
    await this.#add(namespace, name, kept);
  }

  /**
   * Mounts a blob from the namespace `from`, or, without `from`, from any namespace that `maySee` allows. Returns false
   * if the blob must be pushed.
   */
  async mount(
    { namespace, name }: Repository,
    digest: Digest,
    from: string | undefined,
    maySee: (namespace: string) => Promise<boolean>,
  ): Promise<boolean> {
    const known =
      from === undefined ? await this.catalog.blobEverywhere(digest) : [await this.catalog.blob(from, digest)];
    for (const blob of known) {
      const owner = blob?.metadata?.namespace;
      if (!blob || owner === undefined || !(await maySee(owner))) continue;
      const nodes = await this.blobs.pin(blob.spec);
      if (nodes.length === 0) continue;
      await this.#add(namespace, name, { ...blob.spec, nodes });
      return true;
    }
    return false;
  }

  /** Records a blob that is already on nodes. Returns false if no ready node confirms that it has the blob. */
  async adopt({ namespace, name }: Repository, blob: KeptBlob): Promise<boolean> {
    const nodes = await this.blobs.pin(blob);
    if (nodes.length > 0) await this.#add(namespace, name, { ...blob, nodes });
    return nodes.length > 0;
  }

  /**
   * Removes the namespace's record of the blob. Returns false if there is none.
   *
   * @throws RegistryError DENIED if an image references it
   */
  async removeBlob({ namespace }: Repository, digest: Digest): Promise<boolean> {
    for (;;) {
      const blob = await this.catalog.blob(namespace, digest);
      if (!blob) return false;
      const image = (await this.catalog.images(namespace)).find(({ spec }) => spec.blobs?.includes(digest));
      if (image) {
        const name = `${namespace}/${image.spec.repository}@${image.spec.digest}`;
        throw refusal(
          `${name} needs this blob: delete that image instead; a blob is removed automatically once no image needs it`,
        );
      }
      // Returns once the record is removed. On a conflict the loop checks again, because a push may have just placed a
      // hold on the blob.
      if (await this.catalog.removeBlob(blob)) return true;
    }
  }

  /**
   * Adds a manifest, provided that its child manifests and blobs exist. Layers with their own URLs may be missing.
   *
   * @throws RegistryError MANIFEST_BLOB_UNKNOWN
   */
  async addManifest(repository: Repository, digest: Digest, content: Buffer, facts: ManifestFacts): Promise<void> {
    const { namespace, name } = repository;
    const missing = (what: string) =>
      new RegistryError('MANIFEST_BLOB_UNKNOWN', `${fullName(repository)} does not have ${what}: push that first`);
    await Promise.all([
      ...facts.blobs.map((blob) =>
        this.catalog.changeBlob(namespace, blob, (before) => {
          // Hold only a blob that is on a node. A record without nodes is a quota reservation, or belongs to a lost
          // blob.
          if (before?.nodes.length) return this.#held(before, name);
          if (facts.neededBlobs.includes(blob)) throw missing(blob);
          return undefined;
        }),
      ),
      ...facts.manifests.map(async (one) => {
        if (!(await this.catalog.image(repository, one))) throw missing(`the manifest ${one}`);
      }),
    ]);
    await this.catalog.addImage(repository, digest, content, facts);
  }

  /** Adds a manifest and then its tags, so that a tag never points to an incomplete image. */
  async push(
    repository: Repository,
    digest: Digest,
    content: Buffer,
    facts: ManifestFacts,
    tags: readonly string[],
  ): Promise<void> {
    await this.addManifest(repository, digest, content, facts);
    await Promise.all(tags.map((tag) => this.catalog.setTag(repository, tag, digest)));
    // Add the manifest again if it was pruned before its tag was written.
    if (tags.length > 0 && !(await this.catalog.image(repository, digest)))
      await this.addManifest(repository, digest, content, facts);
  }

  /**
   * Removes an untagged manifest. Returns false and keeps the manifest if a tag now points to it, directly or through
   * an index.
   */
  async removeUntagged(repository: Repository, image: Image): Promise<boolean> {
    const { digest, mediaType } = image.spec;
    const isNamed = async () => (await this.#tagsReaching(repository, digest)).length > 0;
    if (await isNamed()) return false;
    await this.catalog.removeImage(repository, digest);
    // Restore the manifest if a tag was written meanwhile. `push` checks for the manifest after writing its tags, so
    // one of the two always detects the race.
    if (await isNamed()) {
      const content = await this.catalog.manifest(image);
      await this.#options.catalog.addImage(repository, digest, content, readManifest(content, mediaType));
      return false;
    }
    await this.#releaseHolds(repository, image);
    return true;
  }

  /** Returns the repository's digests that these pods name directly and protect, each with a reason for the user. */
  async usedDigests(repository: Repository, pods: readonly Pod[]): Promise<Map<Digest, string>> {
    const uses = usesOf(pods, repository).filter(({ reference }) => isDigest(reference));
    const used = new Map<Digest, string>();
    for (const [digest, own] of Map.groupBy(uses, ({ reference }) => reference)) {
      const holder = await firstHolder(own, repository, this.#options);
      if (holder !== undefined) used.set(digest, `${holder} uses it`);
    }
    return used;
  }

  /**
   * Removes a manifest, its tags, and the child manifests and referrers that nothing else needs. Returns false if it
   * does not exist.
   *
   * @throws RegistryError DENIED if it is in use, or is part of a tagged index
   */
  async removeManifest(repository: Repository, digest: Digest): Promise<boolean> {
    const image = await this.catalog.image(repository, digest);
    if (!image) return false;
    const reaching = await this.#tagsReaching(repository, digest);
    const index = reaching.find((tag) => tag.digest !== digest);
    if (index)
      throw refusal(`this manifest is a part of ${fullName(repository)}:${index.tag}: delete that image instead`);
    const tags = reaching.map(({ tag }) => tag);
    await this.#mustBeUnused(repository, digest, tags);
    await this.catalog.checkRemoval(repository, digest, tags);
    await Promise.all(tags.map((tag) => this.catalog.removeTag(repository, tag)));
    const removed = await this.catalog.removeImage(repository, digest);
    await this.#removeParts(repository, image);
    await this.#releaseHolds(repository, image);
    return removed;
  }

  /** The tags of a manifest and of the indexes that contain it, at any depth. */
  async #tagsReaching({ namespace, name }: Repository, digest: Digest): Promise<ImageTag['spec'][]> {
    const [images, tags] = await Promise.all([
      this.catalog.images(namespace, name),
      this.catalog.tags(namespace, name),
    ]);
    // Iterating a Set also visits the entries added during the loop, which covers nested indexes.
    const digests = new Set([digest]);
    for (const part of digests)
      for (const { spec } of images) if (spec.manifests?.includes(part)) digests.add(spec.digest);
    return tags.map(({ spec }) => spec).filter((tag) => digests.has(tag.digest));
  }

  /**
   * Releases the holds (see `holds.ts`) that this repository placed on the image's blobs up to the time when the image
   * was created.
   */
  async #releaseHolds({ namespace, name }: Repository, image: Image): Promise<void> {
    const madeMs = Date.parse(String(image.metadata?.creationTimestamp)) + secondMs;
    const isOver = (hold: { repository: string; since: string }) =>
      hold.repository === name && Date.parse(hold.since) <= madeMs;
    await Promise.all(
      (image.spec.blobs ?? []).map((blob) =>
        this.catalog.changeBlob(namespace, blob, (before) => {
          if (!before?.holds?.some(isOver)) return undefined;
          return { ...before, holds: before.holds.filter((hold) => !isOver(hold)) };
        }),
      ),
    );
  }

  /**
   * Removes the manifests that only this image needed: an index's platform manifests, and referrers such as signatures.
   */
  async #removeParts(repository: Repository, { spec }: Image): Promise<void> {
    const { namespace, name } = repository;
    const tagged = new Set((await this.catalog.tags(namespace, name)).map((tag) => tag.spec.digest));
    const others = await this.catalog.images(namespace, name);
    const needed = new Set(others.flatMap((other) => other.spec.manifests ?? []));
    const parts = others.filter(
      ({ spec: { digest, subject } }) => spec.manifests?.includes(digest) || subject === spec.digest,
    );
    for (const { spec: part } of parts) {
      if (tagged.has(part.digest) || needed.has(part.digest)) continue;
      await this.removeManifest(repository, part.digest).catch((error: unknown) => {
        // A refusal is expected if a pod uses this part directly.
        if (!(error instanceof RegistryError)) throw error;
      });
    }
  }

  /**
   * Removes a tag but keeps its manifest. Returns false if the tag does not exist.
   *
   * @throws RegistryError DENIED if a pod uses it
   */
  async removeTag(repository: Repository, tag: string): Promise<boolean> {
    const found = await this.catalog.tag(repository, tag);
    if (!found) return false;
    await this.#mustBeUnused(repository, undefined, [tag]);
    return this.catalog.removeTag(repository, tag);
  }

  async #mustBeUnused(repository: Repository, digest: Digest | undefined, tags: readonly string[]): Promise<void> {
    const digests = digest === undefined ? [] : [digest, ...(await this.#indexesWith(repository, digest))];
    const uses = usesOf(await this.#options.pods(), repository).filter(({ reference }) =>
      [...digests, ...tags].includes(reference),
    );
    const holder = await firstHolder(uses, repository, this.#options);
    if (holder) throw refusal(`${holder} uses this image: delete the pod first, or give it another image`);
  }

  /** Returns the indexes that contain the manifest. A pod that names an index runs one of its manifests. */
  async #indexesWith({ namespace, name }: Repository, digest: Digest): Promise<Digest[]> {
    const all = await this.catalog.images(namespace, name);
    return all.filter(({ spec }) => spec.manifests?.includes(digest)).map(({ spec }) => spec.digest);
  }

  async #add(namespace: string, repository: string, { digest, sizeBytes, nodes }: KeptBlob): Promise<void> {
    await this.#reserve(namespace, repository, digest, sizeBytes);
    await this.catalog.changeBlob(namespace, digest, (before) =>
      this.#held(
        { ...before, digest, sizeBytes, nodes: [...new Set([...nodes, ...(before?.nodes ?? [])])] },
        repository,
      ),
    );
  }

  /**
   * If the namespace has a quota, reserves space for a blob by recording it without nodes. The quota check counts only
   * that record and earlier ones, so that concurrent pushes through different masters cannot exceed the quota together.
   *
   * @throws RegistryError DENIED
   */
  async #reserve(namespace: string, repository: string, digest: Digest, sizeBytes: number): Promise<void> {
    const quota = await this.#quota(namespace);
    if (!quota) return;
    let isNew = false;
    const reserved = await this.catalog.changeBlob(namespace, digest, (before) => {
      isNew = !before;
      return before?.nodes.length ? undefined : this.#held({ ...before, digest, sizeBytes, nodes: [] }, repository);
    });
    if (!reserved) return;
    const usedBytes = sizeOf(await this.catalog.blobsAsOf(reserved));
    if (usedBytes <= quota.bytes) return;
    if (isNew) await this.catalog.removeBlob(reserved);
    throw quota.refusal(usedBytes - sizeBytes);
  }

  /** Returns the namespace's quota for all its blobs, or undefined if it has none. */
  async #quota(
    namespace: string,
  ): Promise<{ bytes: number; refusal: (usedBytes: number) => RegistryError } | undefined> {
    const quota = (await this.#namespace(namespace))?.metadata?.annotations?.[quotaAnnotation];
    if (quota === undefined) return undefined;
    return {
      bytes: parseQuota(quota),
      refusal: (usedBytes) =>
        refusal(
          `this blob would exceed the image quota of namespace "${namespace}" (${quota}, with ${usedBytes} bytes already used): delete images, run "trimast image prune", or raise the annotation ${quotaAnnotation}`,
        ),
    };
  }

  async #namespace(name: string): Promise<(TypedObject & Namespace) | undefined> {
    try {
      return await this.#options.client.get<TypedObject & Namespace>(resources.namespaces, { name });
    } catch (error) {
      if (isReason(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  #held(spec: BlobSpec, repository: string): BlobSpec {
    const nowMs = this.#options.clock.nowMs();
    const others = liveHolds(spec, nowMs).filter((hold) => hold.repository !== repository);
    return { ...spec, holds: [...others, { repository, since: new Date(nowMs).toISOString() }] };
  }
}

function sizeOf(blobs: readonly ImageBlob[]): number {
  return blobs.reduce((sum, { spec }) => sum + spec.sizeBytes, 0);
}

function refusal(message: string): RegistryError {
  return new RegistryError('DENIED', message, { status: 409 });
}

async function* limited(source: AsyncIterable<Buffer>, bytes: number, refuse: () => Error): AsyncGenerator<Buffer> {
  let left = bytes;
  for await (const chunk of source) {
    left -= chunk.length;
    if (left < 0) throw refuse();
    yield chunk;
  }
}
