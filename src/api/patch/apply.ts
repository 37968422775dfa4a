/** Applies a JSON, merge or strategic merge patch to an object and decodes the result. */
import { type DecodedKind, type DecodeOptions, decodeValue, type ParsedBody } from '../codec/body.ts';
import { fieldInvalid, invalid } from '../meta/field-error.ts';
import type { SchemaSet } from '../schema/schema.ts';
import { ApiError } from '../status.ts';
import type { KubernetesObject } from '../types.ts';
import { applyJsonPatch } from './json-patch.ts';
import { applyMergePatch, isRecord } from './merge-patch.ts';
import { applyStrategicMergePatch } from './strategic-merge-patch.ts';

/**
 * `json` is JSON Patch (RFC 6902), `merge` is JSON Merge Patch (RFC 7386), and `strategic` is Kubernetes' strategic
 * merge patch.
 */
export type PatchKind = 'json' | 'merge' | 'strategic';

/**
 * Maps each supported media type to its patch kind. Server-side apply (`apply`) is handled elsewhere, because it
 * depends on field ownership.
 */
const mediaTypes: Readonly<Record<string, PatchKind | 'apply'>> = {
  'application/json-patch+json': 'json',
  'application/merge-patch+json': 'merge',
  'application/strategic-merge-patch+json': 'strategic',
  'application/apply-patch+yaml': 'apply',
};

/** @throws ApiError UnsupportedMediaType */
export function patchKind(contentType: string | undefined): PatchKind | 'apply' {
  const type = (contentType ?? '').split(';', 1)[0]!.trim().toLowerCase();
  const kind = mediaTypes[type];
  if (kind) return kind;
  const accepted = Object.keys(mediaTypes).join(', ');
  throw new ApiError(
    'UnsupportedMediaType',
    `the body of the request was in an unknown format - accepted media types include: ${accepted}`,
  );
}

/** The maximum length of the patch text quoted in an error. */
const maxShownLength = 4096;

/**
 * Returns a patched copy of `object`, decoded by the kind's schema. `options` determine whether unknown fields are
 * dropped, reported or rejected.
 *
 * @throws ApiError if the patch is malformed, exceeds a limit or does not apply, or if the result does not decode as
 * this kind.
 */
export function patchObject(
  schemas: SchemaSet,
  definition: DecodedKind,
  kind: PatchKind,
  object: KubernetesObject,
  patch: ParsedBody,
  options: DecodeOptions,
): KubernetesObject {
  const patched = applyRaw(schemas, definition.schema, kind, object, patch.value);
  try {
    return decodeValue(schemas, definition, { value: patched, duplicates: patch.duplicates }, options);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const shown = JSON.stringify(patch.value).slice(0, maxShownLength);
    const prefix = `${definition.kind} in version "${definition.version}" cannot be handled as a ${definition.kind}: `;
    // A wrong kind or version is reported as for any request body.
    if (!error.message.startsWith(prefix)) throw error;
    const detail = error.message.slice(prefix.length);
    throw invalid({ group: '', kind: '' }, '', [fieldInvalid('patch', shown, detail)]);
  }
}

/** Restores apiVersion and kind, which a strategic merge patch cannot change. */
function withKindOf(object: unknown, patched: unknown): unknown {
  const { apiVersion, kind } = object as KubernetesObject;
  return { ...(patched as KubernetesObject), apiVersion, kind };
}

function applyRaw(schemas: SchemaSet, schema: string, kind: PatchKind, object: unknown, patch: unknown): unknown {
  switch (kind) {
    case 'json':
      return applyJsonPatch(object, patch);
    case 'merge':
      if (!isRecord(patch)) throw new ApiError('BadRequest', 'a merge patch must be an object');
      return applyMergePatch(object, patch);
    case 'strategic':
      return withKindOf(object, applyStrategicMergePatch(schemas, schema, object, patch));
  }
}
