/**
 * Tells the helper keys of a manifest, such as a holder for YAML anchors, from misspelled fields. Only the server knows
 * which fields are unknown, so this reads its refusal. Pure.
 */
import { isRecord } from '../../api/patch/merge-patch.ts';
import { builtInSchemas, type Schema } from '../../api/schema/schema.ts';
import { ApiError } from '../../api/status.ts';
import type { Manifest } from './read-manifests.ts';

const strictPrefix = 'strict decoding error: ';
const unknownField = /unknown field "((?:[^"\\]|\\.)*)"(?:, |$)/g;
/** No Kubernetes field starts with `x-`, and no typo is likely to. */
const extensionPath = /(^|\.)x-/i;
/** These stand in for the fields of a custom resource, whose schema only the server has. */
const usualFields = ['apiVersion', 'kind', 'metadata', 'spec', 'status', 'data'];

/**
 * Whether strict validation refused nothing but helper keys. `anchored` are the top-level keys whose anchors other keys
 * use.
 */
export function refusesOnlyHelperKeys(error: unknown, manifest: Manifest, anchored: readonly string[]): boolean {
  if (!(error instanceof ApiError) || !error.message.includes(strictPrefix)) return false;
  const problems = error.message.split(strictPrefix).at(-1)!;
  const fields = realFields(manifest);
  const isHelper = (path: string) =>
    extensionPath.test(path) ||
    ((/^[^a-z]/i.test(path) || anchored.includes(path)) && !fields.some((field) => resembles(path, field)));
  return problems.replace(unknownField, (whole, path: string) => (isHelper(path) ? '' : whole)) === '';
}

/** Returns the top-level fields, and those of `metadata` and `spec`, which wrong indentation moves to the top. */
function realFields({ apiVersion, kind }: Manifest): string[] {
  const schemas = builtInSchemas();
  const fieldsOf = (schema: Schema | undefined) => (schema && schemas.resolve(schema).properties) ?? {};
  const definition = schemas.definitionOfKind(apiVersion, kind);
  const top = fieldsOf(definition ? { $ref: definition } : undefined);
  const metadata = fieldsOf({ $ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' });
  return [...usualFields, ...Object.keys({ ...top, ...metadata, ...fieldsOf(top.spec) })];
}

/** Whether one edit, or two for a longer field, turns the key into the field, apart from case and punctuation. */
function resembles(key: string, field: string): boolean {
  const isWithin = (a: string, b: string, edits: number): boolean => {
    if (a === '' || b === '') return a.length + b.length <= edits;
    const [restA, restB] = [a.slice(1), b.slice(1)];
    if (a[0] === b[0]) return isWithin(restA, restB, edits);
    if (edits === 0) return false;
    if (a[0] === b[1] && a[1] === b[0] && isWithin(a.slice(2), b.slice(2), edits - 1)) return true;
    return isWithin(restA, restB, edits - 1) || isWithin(restA, b, edits - 1) || isWithin(a, restB, edits - 1);
  };
  return isWithin(key.toLowerCase().replace(/[^a-z0-9]/g, ''), field.toLowerCase(), field.length > 4 ? 2 : 1);
}

/** Whether applying `wanted` after `last` removes a field or a list item from `live`. */
export function removesFields(last: unknown, wanted: unknown, live: unknown): boolean {
  if (live === undefined || live === null) return false;
  if (wanted === undefined) return last !== undefined;
  if (wanted === null) return last !== null;
  // The live list may have another order, so each applied item is assumed to be in it.
  if (Array.isArray(last) && Array.isArray(wanted))
    return last.some((item, i) => removesFields(item, counterpart(item, wanted, i), item));
  if (!isRecord(wanted) || !isRecord(live)) return false;
  const applied = isRecord(last) ? last : {};
  // Generated manifests have `creationTimestamp: null`, which removes nothing.
  return Object.keys(live).some(
    (key) => key !== 'creationTimestamp' && removesFields(applied[key], wanted[key], live[key]),
  );
}

/** Returns the wanted item with the applied item's name or, in a list without unique names, at its position. */
function counterpart(item: unknown, wanted: readonly unknown[], index: number): unknown {
  if (!isRecord(item) || item.name === undefined) return wanted[index];
  const named = wanted.filter((one) => isRecord(one) && one.name === item.name);
  return named.length > 1 ? wanted[index] : named[0];
}
