/**
 * Stores manifests, tags and blob locations as custom resources in their namespace, so they are replicated, backed up
 * and deleted with it. Every read is linearizable, so a client can push through one master and pull through any other.
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import {
  type Image,
  type ImageBlob,
  type ImageTag,
  registryResources as kinds,
  maxManifestBytes,
  registryApiVersion,
  registryLabels,
} from '../../api/image-registry/types.ts';
import { isReason } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { ApiClient, ObjectKey } from '../../client/types.ts';
import { algorithmOf, type Digest, digestOf } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import type { Repository } from '../repository.ts';
import type { ManifestFacts } from './manifest.ts';

/** The limit on the compressed, base64-encoded manifest. The store accepts values of up to 1.5 MiB. */
const maxPackedLength = 1.3 * 1024 * 1024;
const updateTries = 10;

const pack = promisify(gzip);
const unpack = promisify(gunzip);

/** Performs the catalog's writes, so that admission can see the requesting user. */
export interface CatalogWriter extends Pick<ApiClient, 'create' | 'update' | 'patch' | 'delete'> {
  /** Rejects if admission would refuse the deletion. */
  checkDelete?(resource: GroupVersionResource, key: ObjectKey): Promise<void>;
}

export class Catalog {
  readonly #client: ApiClient;
  readonly #writer: CatalogWriter;

  constructor(client: ApiClient, writer: CatalogWriter = client) {
    this.#client = client;
    this.#writer = writer;
  }

  async image({ namespace, name }: Repository, digest: Digest): Promise<Image | undefined> {
    return this.#find<Image>(kinds.images, namespace, imageName(name, digest));
  }

  /**
   * Returns the manifest's bytes.
   *
   * @throws RegistryError if they do not match the digest
   */
  async manifest({ spec: { manifest, digest } }: Image): Promise<Buffer> {
    const content = await unpack(Buffer.from(manifest, 'base64'), { maxOutputLength: maxManifestBytes }).catch(
      () => undefined,
    );
    if (content && digestOf(algorithmOf(digest), content) === digest) return content;
    throw new RegistryError(
      'MANIFEST_UNKNOWN',
      `the stored manifest ${digest} no longer matches its digest: push it again`,
    );
  }

  /** Returns the images of a namespace, or of one of its repositories. */
  async images(namespace: string, repository?: string): Promise<Image[]> {
    return this.#list<Image>(kinds.images, namespace, repository);
  }

  async allImages(): Promise<Image[]> {
    return this.#list<Image>(kinds.images);
  }

  async referrers({ namespace, name }: Repository, subject: Digest): Promise<Image[]> {
    const labelSelector = `${registryLabels.subject}=${shortHash(subject)}`;
    const { items } = await this.#client.list<TypedObject & Image>(kinds.images, { namespace, labelSelector });
    return items.filter(({ spec }) => spec.repository === name && spec.subject === subject);
  }

  async addImage(
    { namespace, name }: Repository,
    digest: Digest,
    content: Buffer,
    facts: ManifestFacts,
  ): Promise<void> {
    const manifest = (await pack(content)).toString('base64');
    if (manifest.length > maxPackedLength)
      throw new RegistryError('MANIFEST_INVALID', 'this manifest is too large, even when compressed', {
        status: 413,
      });
    const { subject } = facts;
    const image: TypedObject & Image = {
      apiVersion: registryApiVersion,
      kind: 'Image',
      metadata: { ...imageMetadata(name, digest, subject), namespace },
      spec: {
        ...{ repository: name, digest, mediaType: facts.mediaType, sizeBytes: content.length, manifest },
        ...(facts.blobs.length > 0 && { blobs: [...facts.blobs] }),
        ...(facts.manifests.length > 0 && { manifests: [...facts.manifests] }),
        ...(subject && { subject }),
      },
    };
    await this.#put(kinds.images, image);
  }

  /**
   * Rejects if admission would refuse to delete the image or one of its tags, so that a refusal does not stop a
   * deletion halfway. Does nothing if the writer has no `checkDelete`.
   */
  async checkRemoval({ namespace, name }: Repository, digest: Digest, tags: readonly string[]): Promise<void> {
    await Promise.all([
      this.#writer.checkDelete?.(kinds.images, { namespace, name: imageName(name, digest) }),
      ...tags.map((tag) => this.#writer.checkDelete?.(kinds.tags, { namespace, name: tagName(name, tag) })),
    ]);
  }

  /** Returns false if the image did not exist. */
  async removeImage({ namespace, name }: Repository, digest: Digest): Promise<boolean> {
    return this.#remove(kinds.images, namespace, imageName(name, digest));
  }

  async tag({ namespace, name }: Repository, tag: string): Promise<ImageTag | undefined> {
    return this.#find<ImageTag>(kinds.tags, namespace, tagName(name, tag));
  }

  async tags(namespace: string, repository?: string): Promise<ImageTag[]> {
    return this.#list<ImageTag>(kinds.tags, namespace, repository);
  }

  async allTags(): Promise<ImageTag[]> {
    return this.#list<ImageTag>(kinds.tags);
  }

  async setTag({ namespace, name: repository }: Repository, tag: string, digest: Digest): Promise<void> {
    const metadata = { ...tagMetadata(repository, tag), namespace };
    await this.#put(kinds.tags, {
      apiVersion: registryApiVersion,
      kind: 'ImageTag',
      metadata,
      spec: { repository, tag, digest },
    });
  }

  async annotateTag({ namespace, name }: Repository, tag: string, annotations: Record<string, string>): Promise<void> {
    const key = { namespace, name: tagName(name, tag) };
    await this.#writer.patch(kinds.tags, key, 'merge', { metadata: { annotations } });
  }

  async removeTag({ namespace, name }: Repository, tag: string): Promise<boolean> {
    return this.#remove(kinds.tags, namespace, tagName(name, tag));
  }

  async blob(namespace: string, digest: Digest): Promise<ImageBlob | undefined> {
    return this.#find<ImageBlob>(kinds.blobs, namespace, blobName(digest));
  }

  /** Returns the blob's records in all namespaces. */
  async blobEverywhere(digest: Digest): Promise<ImageBlob[]> {
    const { items } = await this.#client.list(kinds.blobs, { fieldSelector: `metadata.name=${blobName(digest)}` });
    return items as unknown as ImageBlob[];
  }

  async blobs(namespace?: string): Promise<ImageBlob[]> {
    return this.#list<ImageBlob>(kinds.blobs, namespace);
  }

  /** Returns the namespace's blobs as of the resource version at which the given blob was written. */
  async blobsAsOf({ metadata }: ImageBlob): Promise<ImageBlob[]> {
    const { namespace, resourceVersion } = metadata ?? {};
    const exactly = { namespace, resourceVersion, resourceVersionMatch: 'Exact' } as const;
    return (await this.#client.list(kinds.blobs, exactly)).items as unknown as ImageBlob[];
  }

  /**
   * Creates or updates a blob's record, and returns it. `change` is called again after a conflict. If it returns
   * undefined, nothing is written and the result is undefined.
   */
  async changeBlob(
    namespace: string,
    digest: Digest,
    change: (before: ImageBlob['spec'] | undefined) => ImageBlob['spec'] | undefined,
  ): Promise<ImageBlob | undefined> {
    for (let tries = 1; ; tries++) {
      const before = await this.blob(namespace, digest);
      const spec = change(before?.spec);
      if (!spec) return undefined;
      const metadata = before?.metadata ?? { name: blobName(digest), namespace };
      const object = { apiVersion: registryApiVersion, kind: 'ImageBlob', metadata, spec };
      try {
        const written = before ? this.#writer.update(kinds.blobs, object) : this.#writer.create(kinds.blobs, object);
        return (await written) as ImageBlob;
      } catch (error) {
        const isLate = ['Conflict', 'AlreadyExists', 'NotFound'].some((reason) =>
          isReason(error, reason as 'Conflict'),
        );
        if (!isLate || tries === updateTries) throw error;
      }
    }
  }

  /** Changes the list of nodes in a record that still exists. */
  async changeNodes({ metadata, spec }: ImageBlob, change: (nodes: string[]) => string[]): Promise<void> {
    await this.changeBlob(
      metadata?.namespace ?? '',
      spec.digest,
      (before) => before && { ...before, nodes: change(before.nodes) },
    );
  }

  /** Deletes the record only if it is unchanged since it was read. Returns false if it has changed. */
  async removeBlob({ metadata }: ImageBlob): Promise<boolean> {
    const { namespace, name = '', uid, resourceVersion } = metadata ?? {};
    try {
      await this.#writer.delete(kinds.blobs, { namespace, name }, { preconditions: { uid, resourceVersion } });
      return true;
    } catch (error) {
      if (isReason(error, 'Conflict')) return false;
      if (isReason(error, 'NotFound')) return true;
      throw error;
    }
  }

  async #find<T>(resource: GroupVersionResource, namespace: string, name: string): Promise<T | undefined> {
    try {
      return (await this.#client.get(resource, { namespace, name })) as T;
    } catch (error) {
      if (isReason(error, 'NotFound')) return undefined;
      throw error;
    }
  }

  async #list<T extends { spec: object }>(
    resource: GroupVersionResource,
    namespace?: string,
    repository?: string,
  ): Promise<T[]> {
    const labelSelector =
      repository === undefined ? undefined : `${registryLabels.repository}=${shortHash(repository)}`;
    const { items } = await this.#client.list(resource, { namespace, labelSelector });
    const all = items as unknown as (T & { spec: { repository?: string } })[];
    return repository === undefined ? all : all.filter(({ spec }) => spec.repository === repository);
  }

  /** Creates the object, or patches the `spec` of an existing one. */
  async #put(resource: GroupVersionResource, object: TypedObject & { spec: object }): Promise<void> {
    const { namespace, name = '' } = object.metadata ?? {};
    for (let tries = 1; ; tries++) {
      try {
        await this.#writer.create(resource, object);
        return;
      } catch (error) {
        if (!isReason(error, 'AlreadyExists')) throw error;
      }
      try {
        await this.#writer.patch(resource, { namespace, name }, 'merge', { spec: object.spec });
        return;
      } catch (error) {
        // Retry if the object was deleted between the two requests.
        if (!isReason(error, 'NotFound') || tries === updateTries) throw error;
      }
    }
  }

  async #remove(resource: GroupVersionResource, namespace: string, name: string): Promise<boolean> {
    try {
      await this.#writer.delete(resource, { namespace, name });
      return true;
    } catch (error) {
      if (isReason(error, 'NotFound')) return false;
      throw error;
    }
  }
}

interface Identity {
  readonly name: string;
  readonly labels: Record<string, string>;
}

export function imageMetadata(repository: string, digest: Digest, subject: Digest | undefined): Identity {
  const labels = {
    [registryLabels.repository]: shortHash(repository),
    ...(subject && { [registryLabels.subject]: shortHash(subject) }),
  };
  return { name: imageName(repository, digest), labels };
}

export function tagMetadata(repository: string, tag: string): Identity {
  return { name: tagName(repository, tag), labels: { [registryLabels.repository]: shortHash(repository) } };
}

/** Hashes text that may be too long for a label or an object name. */
function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 40);
}

function blobName(digest: Digest): string {
  return digest.replace(':', '.');
}

function imageName(repository: string, digest: Digest): string {
  return `${shortHash(repository).slice(0, 20)}.${blobName(digest)}`;
}

function tagName(repository: string, tag: string): string {
  return `${shortHash(repository).slice(0, 20)}.${shortHash(tag)}`;
}
