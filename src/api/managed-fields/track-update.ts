/**
 * Updates managed fields for writes other than apply. The writer becomes the only owner of the fields that it changed,
 * and removed fields lose their owners.
 */
import type { KubernetesObject } from '../types.ts';
import { type Comparison, compareFields } from './compare.ts';
import { difference, type FieldSet, intersection, isEmptySet, recursiveDifference, union } from './field-set.ts';
import { capUpdateManagers, encodeManagers, type Manager, managerKey } from './managers.ts';
import { reconcileSet } from './reconcile.ts';
import type { VersionedObject, Versions } from './versions.ts';

/** The field manager, version, subresource and time of a write. */
export interface Writer {
  readonly name: string;
  readonly apiVersion: string;
  readonly subresource: string | undefined;
  /** RFC 3339. */
  readonly time: string;
  /** Fields that this endpoint never writes, regardless of what the client sends. */
  readonly ignored: FieldSet;
}

const unowned = ['apiVersion', 'kind', 'metadata'];
const unownedMetadata = [
  'name',
  'namespace',
  'creationTimestamp',
  'selfLink',
  'uid',
  'generation',
  'managedFields',
  'resourceVersion',
];

/**
 * Paths that never have an owner: apiVersion, kind, `metadata` itself, and the metadata fields in `unownedMetadata`.
 */
const stripped: FieldSet = {
  ...Object.fromEntries(unowned.map((field) => [`f:${field}`, {}])),
  'f:metadata': { '.': {}, ...Object.fromEntries(unownedMetadata.map((field) => [`f:${field}`, {}])) },
};

export function withoutUnowned(fields: FieldSet): FieldSet {
  return difference(fields, stripped);
}

/** The manager name for a request that does not name its field manager. */
export const unknownManager = 'unknown';

/**
 * Returns the managed fields of a new object. Pass the object after defaulting but before admission, so that the writer
 * does not own the fields that admission adds.
 */
export function managedFieldsOfNew(versions: Versions, object: KubernetesObject, writer: Writer) {
  const view = versions.current(object);
  const { changed } = compareFields(view.type, {}, view.object);
  const fields = withoutUnowned(recursiveDifference(changed, writer.ignored));
  return encodeManagers([entryOf(writer, fields)]);
}

function entryOf(writer: Writer, fields: FieldSet): Manager {
  const { name, apiVersion, subresource, time } = writer;
  return { name: name || unknownManager, operation: 'Update', apiVersion, subresource, time, fields };
}

/**
 * Returns the updated managers, or undefined if the write changed no field that can have an owner.
 *
 * @param managers the stored managers, or those that the client sent
 */
export function trackUpdate(
  versions: Versions,
  before: KubernetesObject,
  after: KubernetesObject,
  managers: readonly Manager[],
  writer: Writer,
): readonly Manager[] | undefined {
  const comparisons = new Comparisons(versions, before, after, writer.ignored);
  const own = comparisons.of(writer.apiVersion)!;
  const changed = withoutUnowned(own.changed);
  if (isEmptySet(changed) && isEmptySet(withoutUnowned(own.removed))) return undefined;
  const rest = afterChange(comparisons, managers);
  if (isEmptySet(changed)) return capUpdateManagers(rest);
  const entry = entryOf(writer, changed);
  const key = managerKey(entry);
  const previous = rest.find((manager) => managerKey(manager) === key);
  const merged = previous ? { ...entry, fields: union(changed, previous.fields) } : entry;
  return capUpdateManagers([...rest.filter((manager) => manager !== previous), merged]);
}

/** Removes the changed and removed fields from each manager. */
function afterChange(comparisons: Comparisons, managers: readonly Manager[]): Manager[] {
  const result: Manager[] = [];
  for (const manager of managers) {
    const comparison = comparisons.of(manager.apiVersion);
    // Drop a manager if the object cannot be converted to its API version.
    if (!comparison) continue;
    const fields = difference(
      difference(reconcileSet(comparison.type, manager.fields), comparison.changed),
      comparison.removed,
    );
    if (!isEmptySet(fields)) result.push(fields === manager.fields ? manager : { ...manager, fields });
  }
  return result;
}

/** Computes and caches the same change in each API version that a manager uses. */
export class Comparisons {
  readonly #versions: Versions;
  readonly #before: KubernetesObject;
  readonly #after: KubernetesObject;
  readonly #ignored: FieldSet;
  readonly #known = new Map<string, (Comparison & Pick<VersionedObject, 'type'>) | undefined>();

  constructor(versions: Versions, before: KubernetesObject, after: KubernetesObject, ignored: FieldSet) {
    this.#versions = versions;
    this.#before = before;
    this.#after = after;
    this.#ignored = ignored;
  }

  /** Returns the change as seen in `apiVersion`, or undefined if the object cannot be converted to that version. */
  of(apiVersion: string) {
    if (this.#known.has(apiVersion)) return this.#known.get(apiVersion);
    const before = this.#versions.convert(this.#before, apiVersion);
    const after = this.#versions.convert(this.#after, apiVersion);
    let comparison: (Comparison & Pick<VersionedObject, 'type'>) | undefined;
    if (before && after) {
      const { changed, removed } = compareFields(after.type, before.object, after.object);
      comparison = {
        type: after.type,
        changed: recursiveDifference(changed, this.#ignored),
        removed: recursiveDifference(removed, this.#ignored),
      };
    }
    this.#known.set(apiVersion, comparison);
    return comparison;
  }

  /** Returns the manager's fields that this change modifies. */
  conflict(manager: Manager): FieldSet | undefined {
    const comparison = this.of(manager.apiVersion);
    return comparison && intersection(reconcileSet(comparison.type, manager.fields), comparison.changed);
  }

  rest(managers: readonly Manager[]): Manager[] {
    return afterChange(this, managers);
  }
}
