/**
 * The types of `registry.trimast.io/v1`, the built-in image registry's records: manifests, tags, and blob locations.
 */
import type { ObjectMeta } from '../generated/types/meta-v1.ts';
import type { GroupVersionResource } from '../types.ts';

export const registryGroup = 'registry.trimast.io';
export const registryApiVersion = `${registryGroup}/v1`;

const resourceOf = <R extends string>(resource: R) => ({ group: registryGroup, version: 'v1', resource }) as const;

export const registryResources = {
  /** The get, create and delete permissions on this resource control access to the registry. */
  images: resourceOf('images'),
  tags: resourceOf('imagetags'),
  blobs: resourceOf('imageblobs'),
  /** The registry's settings: a singleton named {@link registryName}. */
  registries: resourceOf('imageregistries'),
} as const satisfies Record<string, GroupVersionResource>;

export const registryLabels = {
  /** A hash of the repository's name. */
  repository: `${registryGroup}/repository`,
  /** A hash of the manifest's subject digest. */
  subject: `${registryGroup}/subject`,
} as const;

/** Annotations on a cached {@link ImageTag}: when the upstream registry last resolved it, and when it was last used. */
export const registryAnnotations = {
  answered: `${registryGroup}/answered`,
  used: `${registryGroup}/used`,
} as const;

/** A Namespace annotation that limits the total size of the namespace's blobs (layers and configs), such as `10Gi`. */
export const quotaAnnotation = `${registryGroup}/quota`;

export const registryName = 'cluster';
/** The manifest size that the OCI distribution specification expects registries to accept. */
export const maxManifestBytes = 4 * 1024 * 1024;
/** The default number of copies of each layer. */
export const defaultCopies = 2;
export const defaultCacheSize = '20Gi';

interface RegistryObject {
  apiVersion?: string;
  kind?: string;
  metadata?: ObjectMeta;
}

export interface ImageRegistry extends RegistryObject {
  spec?: {
    /** The desired number of nodes that store each layer. */
    copies?: number;
    /** Upstream registries whose images are cached. */
    caches?: RegistryCache[];
  };
}

export interface RegistryCache {
  /** The host as it appears in image names: `docker.io`, `registry.example:5000`. */
  registry: string;
  /**
   * The registry's URL. Defaults to `https://` followed by `registry`, or to `https://registry-1.docker.io` for
   * docker.io.
   */
  server?: string;
  /**
   * A Secret in `kube-system`, as created by `kubectl create secret docker-registry`. If absent, pulls are anonymous.
   */
  secret?: string;
  /** PEM certificates to trust for this registry, in addition to those that the master's host trusts. */
  ca?: string;
  /** The size limit for all images cached from this registry. Defaults to {@link defaultCacheSize}. */
  maxSize?: string;
}

/** A manifest, or an index of manifests, in one repository. */
export interface Image extends RegistryObject {
  spec: {
    /** The repository name, without the namespace. */
    repository: string;
    digest: string;
    mediaType: string;
    /** The size of the manifest itself. */
    sizeBytes: number;
    /** The manifest as it was pushed, gzip-compressed and base64-encoded. */
    manifest: string;
    /** Digests of config and layers. */
    blobs?: string[];
    /** Digests of the manifests in an index. */
    manifests?: string[];
    /** The digest of the manifest that this one refers to. */
    subject?: string;
  };
}

export interface ImageTag extends RegistryObject {
  spec: { repository: string; tag: string; digest: string };
}

/** A blob that the repositories of a namespace share. */
export interface ImageBlob extends RegistryObject {
  spec: {
    digest: string;
    sizeBytes: number;
    /** The names of the nodes that store a copy. */
    nodes: string[];
    /** Pushes in progress. They keep the blob from being deleted before a manifest references it. */
    holds?: ImageBlobHold[];
  };
}

export interface ImageBlobHold {
  repository: string;
  /** When a client last confirmed that the blob exists. */
  since: string;
}

/** Images of the pull-through cache are in this namespace, in repositories with this prefix. */
export const cacheNamespace = 'kube-system';
export const cachePrefix = 'cache/';

/**
 * A Node annotation with the number of image layers on the node's disk that the registry has no record of. A node group
 * does not remove a machine that has unrecorded layers.
 */
export const unrecordedLayersAnnotation = 'trimast.io/unrecorded-layers';
