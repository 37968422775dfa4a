/**
 * A pull-through cache for other registries. A rate-limited registry is queried once for all nodes, and its last
 * responses are served while it is down.
 *
 * Cached images are ordinary images of the cluster's registry, below `cache/` in `kube-system`, and are replicated and
 * removed like any other. A layer streams to the waiting nodes while it is still downloading. Nodes normally use the
 * same master for a given image, so that they share one download.
 */
import { mkdir } from 'node:fs/promises';
import type { Node, Secret } from '../../api/generated/types/core-v1.ts';
import { registryAnnotations as annotations, type ImageTag } from '../../api/image-registry/types.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { readManifest } from '../catalog/manifest.ts';
import { readManifestContent } from '../catalog/manifest-content.ts';
import { algorithmOf, type Digest, digestOf, isDigest } from '../digest.ts';
import { authEntries, type DockerLogin, loginOf } from '../docker-config.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName } from '../repository.ts';
import type { CacheSettings, RegistrySettings } from '../settings.ts';
import type { Blob } from '../sharing/blob.ts';
import { Arrivals } from './arrivals.ts';
import { Backfill, blobsIn, platformsIn } from './backfill.ts';
import { cachedRepository, type OriginName } from './cached-name.ts';
import { type OriginAccess, OriginError, Origins } from './origin.ts';

/** How long a tag's resolved digest is cached. */
const freshMs = 60_000;
const maxKnown = 10_000;
/** The minimum interval between updates of a tag's last-used and last-answered annotations. */
const markMs = 600_000;
/** The time limit for sending one stored layer to a node, and how long the origin of a download is remembered. */
const readLimitMs = 3_600_000;
const defaultBackfillDelayMs = 30_000;
/** The maximum number of platforms backfilled per index. Others are fetched on demand. */
const maxPlatforms = 16;
const secretNamespace = 'kube-system';

export interface ImageCacheOptions {
  readonly client: ApiClient;
  readonly holdings: Holdings;
  readonly settings: () => Promise<RegistrySettings>;
  /** The directory for layers being downloaded; created on demand. */
  readonly folder: string;
  /** The delay after a pull before the parts that no node requested are fetched. Default: 30,000. */
  readonly backfillDelayMs?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The manifest to which an image reference resolves. */
export interface CachedAnswer {
  readonly digest: Digest;
  /**
   * Set if the registry is unavailable, and the digest is the one that it reported earlier. `atMs` is roughly when it
   * last answered, or 0 if that is unknown.
   */
  readonly earlier?: { readonly atMs: number; readonly reason: string };
}

export class ImageCache {
  readonly #options: ImageCacheOptions;
  readonly #origins: Origins;
  readonly #arriving: Arrivals;
  /** The origin of each blob whose download was requested recently. */
  readonly #sources: ExpiringCache<OriginName>;
  readonly #keeping = new Map<Digest, Promise<void>>();
  readonly #backfill: Backfill;
  readonly #fresh: ExpiringCache<CachedAnswer>;
  readonly #asking = new Map<string, Promise<CachedAnswer>>();

  constructor(options: ImageCacheOptions) {
    const { folder, backfillDelayMs: delayMs = defaultBackfillDelayMs, clock, logger } = options;
    this.#backfill = new Backfill({ delayMs, clock, logger });
    this.#options = options;
    this.#origins = new Origins(clock);
    this.#fresh = new ExpiringCache(maxKnown, clock);
    this.#sources = new ExpiringCache(maxKnown, clock);
    this.#arriving = new Arrivals({ fetch: (...asked) => this.#fetch(...asked), folder, logger });
  }

  async stop(): Promise<void> {
    this.#backfill.stop();
    await this.#arriving.stop();
    this.#origins.close();
  }

  /**
   * Resolves a tag or digest, caches its manifest, and schedules the download of the rest of the image.
   *
   * @throws RegistryError NAME_UNKNOWN for a registry that is not cached, or the upstream registry's error
   */
  async resolve(name: OriginName, reference: string): Promise<CachedAnswer> {
    const cache = await this.#cacheOf(name);
    if (isDigest(reference)) {
      await this.#manifest(name, cache, reference).catch(refuse);
      this.#completeLater(name, reference);
      return { digest: reference };
    }
    const key = `${name.registry}/${name.path}:${reference}`;
    const fresh = this.#fresh.get(key);
    if (fresh) return fresh;
    let asking = this.#asking.get(key);
    if (!asking) {
      asking = this.#ask(name, cache, reference).finally(() => this.#asking.delete(key));
      this.#asking.set(key, asking);
    }
    const answer = await asking;
    this.#completeLater(name, answer.digest);
    if (!answer.earlier) this.#fresh.set(key, answer, freshMs);
    return answer;
  }

  /**
   * Opens a manifest or blob, even while it is downloading. The caller must close it.
   *
   * @throws RegistryError
   */
  async open(name: OriginName, what: 'manifests' | 'blobs', digest: Digest): Promise<Blob> {
    const cache = await this.#cacheOf(name);
    if (what === 'manifests') return inMemory(await this.#manifest(name, cache, digest).catch(refuse));
    const { holdings } = this.#options;
    const repository = cachedRepository(name);
    const kept = await holdings.blob(repository, digest);
    if (kept && (await holdings.confirm(repository, kept, false))) {
      async function* read(start: number, end: number) {
        yield* await holdings.read(repository, kept!, start, end, AbortSignal.timeout(readLimitMs));
      }
      return { sizeBytes: kept.spec.sizeBytes, read, close: () => undefined };
    }
    const blob = await this.#receive(name, digest);
    if (blob.sizeBytes <= cache.maxBytes)
      this.#keep(name, digest).catch(({ message: reason }: Error) =>
        this.#options.logger.warn({ digest, reason }, 'cannot store a blob from another registry in the cache'),
      );
    return blob;
  }

  async #receive(name: OriginName, digest: Digest): Promise<Blob> {
    await mkdir(this.#options.folder, { recursive: true, mode: 0o700 });
    this.#sources.set(digest, name, readLimitMs);
    const blob = await this.#arriving.fetch(digest);
    if (!blob) throw new RegistryError('BLOB_UNKNOWN', `cannot download ${digest} from ${name.registry}`);
    return blob;
  }

  #completeLater(name: OriginName, digest: Digest): void {
    this.#backfill.schedule(`${name.registry}/${name.path}@${digest}`, (signal) =>
      this.#complete(name, digest, signal),
    );
  }

  /**
   * Fetches what the cache lacks of an image, for the architectures of the cluster's nodes. The blobs are skipped if
   * together they exceed the cache's size limit.
   */
  async #complete(name: OriginName, digest: Digest, signal: AbortSignal): Promise<void> {
    const { client, holdings, settings } = this.#options;
    const repository = cachedRepository(name);
    const cache = (await settings()).caches.find(({ registry }) => registry === name.registry);
    const image = await holdings.catalog.image(repository, digest);
    // Stop if the image has been evicted, or its registry is no longer cached.
    if (!cache || !image) return;
    const manifests = [await holdings.catalog.manifest(image)];
    if (image.spec.manifests) {
      const { items } = await client.list<Node>(resources.nodes, { resourceVersion: '0' });
      const architectures = new Set(items.map(({ status }) => status?.nodeInfo?.architecture));
      for (const part of platformsIn(manifests[0]!, architectures).slice(0, maxPlatforms))
        manifests.push(await this.#manifest(name, cache, part));
    }
    const sizes = new Map(manifests.flatMap(blobsIn).map((blob) => [blob.digest, blob.size ?? 0]));
    if ([...sizes.values()].reduce((sum, size) => sum + size, 0) > cache.maxBytes) return;
    for (const blob of sizes.keys()) {
      signal.throwIfAborted();
      if (!(await holdings.blob(repository, blob))?.spec.nodes.length) await this.#keep(name, blob);
    }
  }

  /**
   * Resolves a tag at the registry. If the registry is unavailable, returns the last known digest, or throws if there
   * is none.
   */
  async #ask(name: OriginName, cache: CacheSettings, tag: string): Promise<CachedAnswer> {
    const { catalog } = this.#options.holdings;
    const repository = cachedRepository(name);
    const known = await catalog.tag(repository, tag);
    try {
      const answer = await this.#origins.ask(name, await this.#access(cache), {
        ...{ method: 'HEAD', what: 'manifests', reference: tag },
      });
      answer.resume();
      const told = String(answer.headers['docker-content-digest']);
      const digest = isDigest(told) ? told : digestOf('sha256', await this.#manifest(name, cache, tag));
      await this.#manifest(name, cache, digest);
      if (known?.spec.digest !== digest) await catalog.setTag(repository, tag, digest);
      await this.#mark(name, tag, known, [annotations.answered, annotations.used]);
      return { digest };
    } catch (error) {
      if (!(error instanceof OriginError) || error.kind === 'refused' || !known) throw asRegistryError(error);
      await this.#mark(name, tag, known, [annotations.used]);
      const atMs = Date.parse(known.metadata?.annotations?.[annotations.answered] ?? '');
      this.#options.logger.warn(
        { image: fullName(repository), tag, reason: error.message },
        'the upstream registry is unavailable: serving the last known digest of the tag',
      );
      return { digest: known.spec.digest, earlier: { atMs: atMs || 0, reason: error.message } };
    }
  }

  /**
   * Returns a manifest from the cache, or fetches it. `reference` is a digest, or a tag if the registry reports no
   * digests.
   *
   * @throws OriginError for a transient failure, or RegistryError
   */
  async #manifest(name: OriginName, cache: CacheSettings, reference: string): Promise<Buffer> {
    const { catalog } = this.#options.holdings;
    const repository = cachedRepository(name);
    const image = isDigest(reference) ? await catalog.image(repository, reference) : undefined;
    if (image) return catalog.manifest(image);
    try {
      const answer = await this.#origins.ask(name, await this.#access(cache), { what: 'manifests', reference });
      const content = await readManifestContent(answer);
      const digest = digestOf(isDigest(reference) ? algorithmOf(reference) : 'sha256', content);
      if (isDigest(reference) && digest !== reference)
        throw new RegistryError(
          'DIGEST_INVALID',
          `${name.registry} returned a manifest with the digest ${digest} instead of the requested ${reference}`,
        );
      await catalog.addImage(repository, digest, content, readManifest(content, answer.headers['content-type']));
      return content;
    } catch (error) {
      throw error instanceof OriginError && error.kind !== 'refused' ? error : asRegistryError(error);
    }
  }

  async #fetch(digest: Digest, offset: number, signal: AbortSignal) {
    const name = this.#sources.get(digest)!;
    const access = await this.#access(await this.#cacheOf(name));
    const answer = await this.#origins.ask(name, access, { what: 'blobs', reference: digest, offset, signal });
    const start = answer.statusCode === 206 ? offset : 0;
    const length = answer.headers['content-length'];
    try {
      const sizeBytes = length === undefined ? await this.#sizeOf(name, access, digest) : start + Number(length);
      return { sizeBytes, body: skipping(answer, offset - start) };
    } catch (error) {
      answer.destroy();
      throw error;
    }
  }

  /** Finds the size of a blob sent without a length, from a manifest that names it or with a HEAD request. */
  async #sizeOf(name: OriginName, access: OriginAccess, digest: Digest): Promise<number> {
    const { catalog } = this.#options.holdings;
    const { namespace, name: repository } = cachedRepository(name);
    const image = (await catalog.images(namespace, repository)).find(({ spec }) => spec.blobs?.includes(digest));
    let size = image && blobsIn(await catalog.manifest(image)).find((blob) => blob.digest === digest)?.size;
    if (size === undefined) {
      const answer = await this.#origins.ask(name, access, { method: 'HEAD', what: 'blobs', reference: digest });
      size = Number(answer.resume().headers['content-length']);
    }
    if (!Number.isSafeInteger(size) || size < 0)
      throw new Error(`${name.registry} does not report the size of ${digest}`);
    return size;
  }

  /** Stores the blob on nodes, reading the shared download like any other reader. */
  #keep(name: OriginName, digest: Digest): Promise<void> {
    const keeping = this.#keeping.get(digest) ?? this.#store(name, digest).finally(() => this.#keeping.delete(digest));
    this.#keeping.set(digest, keeping);
    return keeping;
  }

  async #store(name: OriginName, digest: Digest): Promise<void> {
    const { blobs, catalog } = this.#options.holdings;
    const blob = await this.#receive(name, digest);
    let upload: string | undefined;
    try {
      upload = await blobs.begin();
      await blobs.append(upload, 0, blob.read(0, blob.sizeBytes));
      const { sizeBytes, nodes } = await blobs.commit(upload, digest);
      upload = undefined;
      await catalog.changeBlob(cachedRepository(name).namespace, digest, (before) => ({
        ...before,
        ...{ digest, sizeBytes, nodes: [...new Set([...nodes, ...(before?.nodes ?? [])])] },
      }));
    } catch (error) {
      if (upload !== undefined) await blobs.cancel(upload).catch(() => undefined);
      throw error;
    } finally {
      blob.close();
    }
  }

  async #cacheOf({ registry }: OriginName): Promise<CacheSettings> {
    const { caches } = await this.#options.settings();
    const found = caches.find((cache) => cache.registry === registry);
    if (found) return found;
    throw new RegistryError('NAME_UNKNOWN', `images of ${registry} are not cached by this cluster`);
  }

  async #access({ registry, server, secret, ca }: CacheSettings): Promise<OriginAccess> {
    return { server, ca, login: secret === undefined ? undefined : await this.#login(registry, secret) };
  }

  /**
   * Returns the registry's credentials from the Secret. There is no fallback to anonymous requests, which would use up
   * the shared rate limit.
   *
   * @throws OriginError if the Secret cannot be read or has no credentials for the registry
   */
  async #login(registry: string, name: string): Promise<DockerLogin> {
    const { client } = this.#options;
    const secret = await client
      .get<TypedObject & Secret>(resources.secrets, { namespace: secretNamespace, name })
      .catch(() => undefined);
    const entries = Object.entries(authEntries(secret ?? {}));
    const [, entry] = entries.find(([host]) => hostOf(host) === registry) ?? [];
    const login = entry && loginOf(entry);
    if (login) return login;
    throw new OriginError(
      'away',
      `the Secret ${secretNamespace}/${name} cannot be read, or has no credentials for ${registry}`,
    );
  }

  async #mark(name: OriginName, tag: string, known: ImageTag | undefined, keys: readonly string[]): Promise<void> {
    const { clock, holdings } = this.#options;
    const nowMs = clock.nowMs();
    const marks = known?.metadata?.annotations ?? {};
    if (keys.every((key) => Math.abs(nowMs - Date.parse(marks[key] ?? '')) < markMs)) return;
    const now = new Date(nowMs).toISOString();
    await holdings.catalog.annotateTag(cachedRepository(name), tag, Object.fromEntries(keys.map((key) => [key, now])));
  }
}

async function* skipping(source: AsyncIterable<Buffer>, bytes: number): AsyncGenerator<Buffer> {
  let left = bytes;
  for await (const chunk of source) {
    if (left < chunk.length) yield chunk.subarray(left);
    left = Math.max(0, left - chunk.length);
  }
}

function inMemory(content: Buffer): Blob {
  async function* read(start: number, end: number) {
    yield content.subarray(start, end);
  }
  return { sizeBytes: content.length, read, close: () => undefined };
}

/** Normalizes a Docker config key to a host. Docker names its own registry `https://index.docker.io/v1/`. */
function hostOf(entry: string): string {
  const host = entry.replace(/^https?:\/\//, '').replace(/\/.*$/, '');
  return ['index.docker.io', 'registry-1.docker.io'].includes(host) ? 'docker.io' : host;
}

function refuse(error: unknown): never {
  throw asRegistryError(error);
}

function asRegistryError(error: unknown): Error {
  if (!(error instanceof OriginError)) return error as Error;
  const { kind, message, untilMs } = error;
  if (kind === 'refused') return new RegistryError('MANIFEST_UNKNOWN', message, { cause: error });
  if (kind === 'away') return new RegistryError('UNAVAILABLE', message, { cause: error });
  const seconds = Math.max(1, Math.ceil(((untilMs ?? 0) - Date.now()) / 1_000));
  return new RegistryError('TOOMANYREQUESTS', message, { cause: error, headers: { 'retry-after': String(seconds) } });
}
