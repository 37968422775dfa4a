/** Parses and validates OCI and Docker manifests. Pure. */
import { isDigest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';

export const mediaTypes = {
  image: 'application/vnd.oci.image.manifest.v1+json',
  index: 'application/vnd.oci.image.index.v1+json',
  dockerImage: 'application/vnd.docker.distribution.manifest.v2+json',
  dockerList: 'application/vnd.docker.distribution.manifest.list.v2+json',
} as const;

/** RFC 6838, section 4.2. */
const mediaTypePattern = /^\w[\w!#$&^.+-]{0,126}\/\w[\w!#$&^.+-]{0,126}$/;
/**
 * Media types that a browser could render or execute. They are refused, because the registry shares its origin with the
 * dashboard.
 */
const renderedTypePattern = /(?:html|xml|xsl|script)$/i;

export interface Descriptor {
  readonly mediaType?: string;
  readonly digest: string;
  readonly size?: number;
  readonly urls?: readonly string[];
}

export interface ManifestFacts {
  readonly mediaType: string;
  /** The digests of the config, the layers and any artifact blobs. */
  readonly blobs: readonly string[];
  /** The blobs that must be in the registry. Layers with their own URLs may be stored elsewhere. */
  readonly neededBlobs: readonly string[];
  readonly manifests: readonly string[];
  readonly subject: string | undefined;
  readonly artifactType: string | undefined;
  readonly annotations: Readonly<Record<string, string>> | undefined;
}

interface ManifestJson {
  readonly schemaVersion?: number;
  readonly mediaType?: string;
  readonly artifactType?: string;
  readonly config?: Descriptor;
  readonly layers?: readonly Descriptor[];
  /** Used by the OCI artifact manifest, which was never standardized. */
  readonly blobs?: readonly Descriptor[];
  readonly manifests?: readonly Descriptor[];
  readonly subject?: Descriptor;
  readonly annotations?: Record<string, string>;
}

/**
 * Parses and validates a manifest. `contentType` is the media type with which it was received or stored.
 *
 * @throws RegistryError MANIFEST_INVALID
 */
export function readManifest(content: Buffer, contentType: string | undefined): ManifestFacts {
  const manifest = parse(content);
  const given = contentType?.split(';')[0]?.trim().toLowerCase();
  const isUseful =
    given !== undefined && given !== '' && given !== 'application/octet-stream' && given !== 'application/json';
  const own = manifest.mediaType;
  if (own !== undefined && isUseful && own !== given)
    throw invalid(`its mediaType is "${own}", but it was sent with the Content-Type "${given}"`);
  const mediaType = own ?? (isUseful ? given : manifest.manifests ? mediaTypes.index : mediaTypes.image);
  if (typeof mediaType !== 'string' || !mediaTypePattern.test(mediaType) || renderedTypePattern.test(mediaType))
    throw invalid(`${JSON.stringify(mediaType).slice(0, 100)} is not a manifest media type`);
  if (manifest.schemaVersion === 1) throw invalid('schemaVersion 1 is not supported: push with a current client');
  if (manifest.schemaVersion !== undefined && manifest.schemaVersion !== 2) throw invalid('its schemaVersion is not 2');
  const { config, layers = [], blobs = [], manifests = [], subject, annotations } = manifest;
  for (const list of [layers, blobs, manifests])
    if (!Array.isArray(list)) throw invalid('layers, blobs and manifests must be lists');
  const all = [...(config ? [config] : []), ...layers, ...blobs];
  const digests = (list: readonly Descriptor[]) => [...new Set(list.map(digestIn))];
  const configType = config?.mediaType;
  const facts = {
    mediaType,
    blobs: digests(all),
    neededBlobs: digests(all.filter((one) => !one?.urls?.length)),
    manifests: digests(manifests),
    subject: subject && digestIn(subject),
    artifactType: manifest.artifactType || configType || undefined,
    annotations,
  };
  const isImage = mediaType === mediaTypes.image || mediaType === mediaTypes.dockerImage;
  if (isImage && !config) throw invalid('an image manifest must have a "config" field');
  return facts;
}

function parse(content: Buffer): ManifestJson {
  let value: unknown;
  try {
    value = JSON.parse(content.toString());
  } catch (cause) {
    throw invalid('it is not JSON', cause);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw invalid('it is not a JSON object');
  return value as ManifestJson;
}

function digestIn(descriptor: Descriptor): string {
  const { digest } = Object(descriptor) as Descriptor;
  if (typeof digest === 'string' && isDigest(digest)) return digest;
  throw invalid(`${JSON.stringify(digest)} is not a valid digest`);
}

function invalid(why: string, cause?: unknown): RegistryError {
  return new RegistryError('MANIFEST_INVALID', `invalid manifest: ${why}`, { cause });
}
