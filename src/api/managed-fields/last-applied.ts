/**
 * The annotation in which client-side `kubectl apply` records the applied configuration. It lets kubectl switch an
 * object to server-side apply and back without conflicting with itself.
 */
import { canonicalJson } from '../canonical-json.ts';
import type { KubernetesObject } from '../types.ts';
import { compareFields } from './compare.ts';
import { difference, type FieldSet } from './field-set.ts';
import type { FieldType } from './field-type.ts';
import { fieldsOf } from './to-fields.ts';
import { validateApplied } from './validate.ts';
import { isMap } from './values.ts';

export const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** kubectl's field manager for server-side apply. The last-applied annotation is honored only for this manager. */
export const kubectlManager = 'kubectl';

/**
 * Returns the fields in the last-applied annotation that are unchanged in the object. Returns undefined if the
 * annotation is missing, invalid or for another API version.
 */
export function fieldsFromLastApplied(
  type: FieldType,
  live: KubernetesObject,
  apiVersion: string,
): FieldSet | undefined {
  const text = live.metadata?.annotations?.[lastAppliedAnnotation];
  const applied = text ? parsed(text) : undefined;
  if (!isMap(applied) || applied.apiVersion !== apiVersion || validateApplied(type, applied).length > 0)
    return undefined;
  const { changed, removed } = compareFields(type, applied, live);
  return difference(difference(fieldsOf(type, applied), changed), removed);
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/**
 * Updates an existing last-applied annotation to the new configuration, in place. Removes it if the annotations would
 * exceed `maxBytes`.
 */
export function updateLastApplied(object: KubernetesObject, configuration: KubernetesObject, maxBytes: number): void {
  const annotations = object.metadata?.annotations;
  if (!annotations?.[lastAppliedAnnotation] || !object.metadata) return;
  const { [lastAppliedAnnotation]: _, ...applied } = configuration.metadata?.annotations ?? {};
  const metadata: Record<string, unknown> = { ...configuration.metadata, annotations: applied };
  if (Object.keys(applied).length === 0) delete metadata.annotations;
  const { [lastAppliedAnnotation]: __, ...others } = annotations;
  const text = `${canonicalJson({ ...configuration, metadata })}\n`;
  const all = { ...others, [lastAppliedAnnotation]: text };
  const bytes = Object.entries(all).reduce(
    (sum, [key, value]) => sum + Buffer.byteLength(key) + Buffer.byteLength(value),
    0,
  );
  object.metadata = { ...object.metadata, annotations: bytes > maxBytes ? others : all };
}
