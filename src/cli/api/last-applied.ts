/**
 * Records the last client-side apply byte for byte as kubectl does, so that both tools can apply the same object. Pure.
 */
import { isRecord } from '../../api/patch/merge-patch.ts';
import type { TypedObject } from '../../api/types.ts';
import { CliError } from '../cli-error.ts';
import { lastAppliedAnnotation } from './apply-patch.ts';
import type { Manifest } from './read-manifests.ts';

export function withLastApplied(manifest: Manifest): Manifest {
  // Drops the previous last-applied annotation, which a manifest from `get -o yaml` contains.
  const { [lastAppliedAnnotation]: _, ...others } = manifest.metadata.annotations ?? {};
  const annotated = (annotations: Record<string, string>) => ({
    ...manifest,
    metadata: { ...manifest.metadata, annotations },
  });
  return annotated({ ...others, [lastAppliedAnnotation]: `${goJson(annotated(others))}\n` });
}

/**
 * Returns the parsed last-applied annotation, or undefined if the object has none.
 * @throws CliError if the annotation is not JSON
 */
export function lastApplied({ metadata }: TypedObject): unknown {
  const text = metadata?.annotations?.[lastAppliedAnnotation];
  try {
    return text ? JSON.parse(text) : undefined;
  } catch (cause) {
    throw new CliError(`the annotation ${lastAppliedAnnotation} is not JSON; remove it`, { cause });
  }
}

/** Serializes like Go's encoding/json: keys are sorted, and characters that are special in HTML are escaped. */
function goJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(goJson).join(',')}]`;
  if (isRecord(value)) {
    const keys = Object.keys(value).sort();
    return `{${keys.map((key) => `${goJson(key)}:${goJson(value[key])}`).join(',')}}`;
  }
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(/[<>&\u2028\u2029]/g, escaped);
}
