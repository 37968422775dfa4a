/** What the cluster's own image registry knows, `registry.trimast.io/v1`: manifests, tags, and which nodes keep which blobs. */
import type { ObjectMeta } from '../generated/types/meta-v1.ts';
import type { GroupVersionResource } from '../types.ts';

export const registryGroup = 'registry.trimast.io';
export const registryApiVersion = `${registryGroup}/v1`;

const resourceOf = <R extends string>(resource: R) => ({ group: registryGroup, version: 'v1', resource }) as const;

export const registryResources = {
  /** Rights on these are rights to the registry: get, create, delete. */
  images: resourceOf('images'),
  tags: resourceOf('imagetags'),
  blobs: resourceOf('imageblobs'),
  /** How the registry works: one object, {@link registryName}. */
  registries: resourceOf('imageregistries'),
} as const satisfies Record<string, GroupVersionResource>;

export const registryLabels = {
  /** A hash of the repository's name. */
  repository: `${registryGroup}/repository`,
  /** A hash of the digest that the manifest is about. */
  subject: `${registryGroup}/subject`,
} as const;

/** Of an {@link ImageTag} that is kept for another registry: when that last said what it stands for, and when somebody last wanted it. */
export const registryAnnotations = {
  answered: `${registryGroup}/answered`,
  used: `${registryGroup}/used`,
} as const;

/** Of a namespace: how much its images may take, such as `10Gi`. */
export const quotaAnnotation = `${registryGroup}/quota`;

export const registryName = 'cluster';
/** As much as the specification asks for. */
export const maxManifestBytes = 4 * 1024 * 1024;
/** Of each layer, where nothing else is said. */
export const defaultCopies = 2;
export const defaultCacheSize = '20Gi';

interface RegistryObject {
  apiVersion?: string;
  kind?: string;
  metadata?: ObjectMeta;
}

export interface ImageRegistry extends RegistryObject {
  spec?: {
    /** On so many nodes each layer is kept. */
    copies?: number;
    /** Other registries of which images are kept, so that they are asked once. */
    caches?: RegistryCache[];
  };
}

export interface RegistryCache {
  /** As images name it: `docker.io`, `registry.example:5000`. */
  registry: string;
  /** Where it is; default `https://` and its name. */
  server?: string;
  /** A Secret of `kube-system`, as `kubectl create secret docker-registry` makes it. Absent: nobody signs in. */
  secret?: string;
  /** PEM: certificates that are trusted for it, besides those of the master's machine. */
  ca?: string;
  /** Of all its images; default {@link defaultCacheSize}. */
  maxSize?: string;
}

/** A manifest, or an index of manifests, in one repository. */
export interface Image extends RegistryObject {
  spec: {
    /** Without the namespace. */
    repository: string;
    digest: string;
    mediaType: string;
    /** Of the manifest itself. */
    sizeBytes: number;
    /** The manifest, as it was pushed: gzip, base64. */
    manifest: string;
    /** Digests of config and layers. */
    blobs?: string[];
    /** Digests of the manifests in an index. */
    manifests?: string[];
    /** Digest of what it is about. */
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
    /** Names of those that keep a copy. */
    nodes: string[];
    /** Pushes under way: the blob stays although no manifest names it yet. */
    holds?: ImageBlobHold[];
  };
}

export interface ImageBlobHold {
  repository: string;
  /** When a client last made sure that it is there. */
  since: string;
}

/** Images of the pull-through cache are in this namespace, in repositories with this prefix. */
export const cacheNamespace = 'kube-system';
export const cachePrefix = 'cache/';

/** On a Node: how many layers on its disk have no record. A node group keeps such a machine. */
export const unrecordedLayersAnnotation = 'trimast.io/unrecorded-layers';
