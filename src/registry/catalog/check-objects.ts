/**
 * Validates Image and ImageTag objects like a push does, because the right to push also allows creating them through
 * the API.
 */
import { gunzipSync } from 'node:zlib';
import type { FieldError } from '../../api/definition.ts';
import {
  type Image,
  type ImageTag,
  maxManifestBytes,
  registryGroup,
  registryResources,
} from '../../api/image-registry/types.ts';
import { fieldInvalid, fieldWrong } from '../../api/meta/field-error.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { algorithmOf, digestOf, isDigest } from '../digest.ts';
import { isRepositoryName, isTag } from '../repository.ts';
import { imageMetadata, tagMetadata } from './catalog.ts';
import { type ManifestFacts, readManifest } from './manifest.ts';

/** Keyed by the name of the CustomResourceDefinition. */
export const registryChecks = {
  [`${registryResources.images.resource}.${registryGroup}`]: (object: KubernetesObject) =>
    checkImage(object as unknown as Image),
  [`${registryResources.tags.resource}.${registryGroup}`]: (object: KubernetesObject) =>
    checkTag(object as unknown as ImageTag),
};

function checkImage({ metadata, spec }: Image): FieldError[] {
  const errors = checkReference(spec);
  if (errors.length > 0) return errors;
  let content: Buffer;
  let facts: ManifestFacts;
  try {
    content = gunzipSync(Buffer.from(spec.manifest, 'base64'), { maxOutputLength: maxManifestBytes });
    facts = readManifest(content, spec.mediaType);
  } catch (error) {
    return [fieldWrong('spec.manifest', `expected a manifest, gzipped and in base64: ${(error as Error).message}`)];
  }
  const actual = { blobs: [], manifests: [], ...spec };
  const { mediaType, blobs, manifests, subject } = facts;
  const expected = {
    digest: digestOf(algorithmOf(spec.digest), content),
    sizeBytes: content.length,
    mediaType,
    blobs,
    manifests,
    subject,
  };
  for (const field of Object.keys(expected) as (keyof typeof expected)[])
    if (JSON.stringify(actual[field]) !== JSON.stringify(expected[field]))
      errors.push(fieldWrong(`spec.${field}`, 'does not match spec.manifest'));
  return [...errors, ...checkMetadata(metadata, imageMetadata(spec.repository, spec.digest, subject))];
}

function checkTag({ metadata, spec }: ImageTag): FieldError[] {
  const errors = checkReference(spec);
  if (!isTag(spec.tag)) errors.push(fieldInvalid('spec.tag', spec.tag, 'is not a valid tag'));
  return errors.length > 0 ? errors : checkMetadata(metadata, tagMetadata(spec.repository, spec.tag));
}

function checkReference({ repository, digest }: ImageTag['spec'] | Image['spec']): FieldError[] {
  return [
    ...(isRepositoryName(repository)
      ? []
      : [fieldInvalid('spec.repository', repository, 'is not a valid repository name')]),
    ...(isDigest(digest) ? [] : [fieldInvalid('spec.digest', digest, 'is not a valid digest')]),
  ];
}

/**
 * Checks the name and labels. The registry looks objects up by them, so an object with the wrong ones could impersonate
 * another image.
 */
function checkMetadata(metadata: Image['metadata'], { name, labels }: ReturnType<typeof tagMetadata>): FieldError[] {
  const wrongLabels = Object.entries(labels).filter(([key, value]) => metadata?.labels?.[key] !== value);
  return [
    ...(metadata?.name === name ? [] : [fieldInvalid('metadata.name', metadata?.name, `must be ${name}`)]),
    ...wrongLabels.map(([key, value]) => fieldWrong('metadata.labels', `must have ${key}=${value}`)),
  ];
}
