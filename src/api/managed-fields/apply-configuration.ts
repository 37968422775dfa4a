/**
 * Server-side apply. The applier owns the fields in its configuration, except untracked ones such as `metadata.name`.
 * Fields that it applied last time and omits this time are removed, unless another manager owns them. Changing another
 * manager's field is a conflict, unless `force` transfers the ownership or kubectl is taking over from its own
 * client-side apply.
 */
import type { KubernetesObject } from '../types.ts';
import { type Conflict, conflictError } from './conflicts.ts';
import {
  difference,
  type FieldSet,
  hasPath,
  intersection,
  isEmptySet,
  pathsOf,
  recursiveDifference,
  union,
} from './field-set.ts';
import type { FieldType } from './field-type.ts';
import { fieldsFromLastApplied, kubectlManager } from './last-applied.ts';
import { encodeManagers, type Manager, managerKey } from './managers.ts';
import { mergeApplied } from './merge.ts';
import { reconcileSet } from './reconcile.ts';
import { withoutFields } from './remove.ts';
import { fieldsOf, withNamedFields } from './to-fields.ts';
import { Comparisons, trackUpdate, type Writer, withoutUnowned } from './track-update.ts';
import type { Versions } from './versions.ts';

/** The manager that is given the existing fields when an apply finds an object without managed fields. */
export const beforeFirstApply = 'before-first-apply';

export interface Applied {
  /** The object in the request's version. A map or list that became empty by the removal of fields may be null. */
  readonly object: KubernetesObject;
  readonly managers: readonly Manager[];
}

/**
 * @param live the stored object; for a new object, only its apiVersion and kind
 * @param configuration the applied object, in the request's version
 * @throws ApiError Conflict
 */
export function applyConfiguration(
  versions: Versions,
  live: KubernetesObject,
  configuration: KubernetesObject,
  managers: readonly Manager[],
  applier: Writer,
  force: boolean,
): Applied {
  const tracked = managers.length > 0 ? managers : ownersBeforeApply(versions, live, applier);
  const { object, type } = versions.current(live);
  const merged = mergeApplied(type, object, configuration) as KubernetesObject;
  const fields = recursiveDifference(fieldsOf(type, configuration), applier.ignored);
  const { name, apiVersion, subresource, time } = applier;
  const entry: Manager = { name, operation: 'Apply', apiVersion, subresource, time, fields };
  const key = managerKey(entry);
  const last = tracked.find((manager) => managerKey(manager) === key);
  const others = tracked.filter((manager) => manager !== last);
  const after = prune(versions, merged, entry, last, others);
  const comparisons = new Comparisons(versions, live, versions.toStored(after, apiVersion), applier.ignored);
  const conflicts = conflictsWith(comparisons, others);
  if (conflicts.length > 0 && !force) {
    const open =
      name === kubectlManager ? withoutLastApplied(conflicts, versions.current(live), apiVersion) : conflicts;
    if (open.length > 0) throw conflictError(open);
  }
  const owned = withoutUnowned(fields);
  const { changed, removed } = comparisons.of(apiVersion)!;
  const same = isEmptySet(withoutUnowned(changed)) && isEmptySet(withoutUnowned(removed));
  // Update the entry's timestamp only if the object changed.
  const kept = same ? last?.time : time;
  const rest = comparisons.rest(others);
  if (isEmptySet(owned)) return { object: after, managers: rest };
  return { object: after, managers: [...rest, { ...entry, time: kept, fields: owned }] };
}

function ownersBeforeApply(versions: Versions, live: KubernetesObject, applier: Writer): readonly Manager[] {
  const { apiVersion, kind } = live;
  return trackUpdate(versions, { apiVersion, kind }, live, [], { ...applier, name: beforeFirstApply }) ?? [];
}

function conflictsWith(comparisons: Comparisons, others: readonly Manager[]): Conflict[] {
  const sorted = [...others].sort((a, b) => (managerKey(a) < managerKey(b) ? -1 : 1));
  return sorted.flatMap((manager) => {
    const fields = comparisons.conflict(manager);
    return fields ? pathsOf(fields).map((path) => ({ manager, path })) : [];
  });
}

/** Drops conflicts on fields that kubectl set with client-side apply and that are unchanged since. */
function withoutLastApplied(
  conflicts: readonly Conflict[],
  live: ReturnType<Versions['current']>,
  apiVersion: string,
): readonly Conflict[] {
  const own = fieldsFromLastApplied(live.type, live.object, apiVersion);
  return own ? conflicts.filter(({ path }) => !hasPath(own, path)) : conflicts;
}

/** Removes the fields that this applier set last time, now omits, and no other manager owns. */
function prune(
  versions: Versions,
  merged: KubernetesObject,
  entry: Manager,
  last: Manager | undefined,
  others: readonly Manager[],
): KubernetesObject {
  if (!last || isEmptySet(last.fields)) return merged;
  if (last.apiVersion === entry.apiVersion && isEmptySet(difference(last.fields, entry.fields))) return merged;
  const stored = versions.toStored(merged, entry.apiVersion);
  const seen = versions.convert(stored, last.apiVersion);
  if (!seen) return merged;
  const before = reconcileSet(seen.type, last.fields);
  const toStored = (object: KubernetesObject, version: string) => versions.toStored(object, version);
  let pruned = toStored(withoutFields(seen.type, seen.object, withNamedFields(seen.type, before)), last.apiVersion);
  for (const [version, managed] of managedByVersion(last.apiVersion, [...others, entry])) {
    const whole = versions.convert(stored, version);
    const part = versions.convert(pruned, version);
    if (!whole || !part) continue;
    const { type } = whole;
    const keep = union(named(type, fieldsOf(type, part.object)), named(type, reconcileSet(type, managed)));
    const gone = difference(named(type, fieldsOf(type, whole.object)), keep);
    pruned = toStored(withoutFields(type, whole.object, gone), version);
  }
  // Remove only the paths that this applier owned before, so that fields without an owner, such as defaults, are kept.
  const part = versions.convert(pruned, last.apiVersion)!;
  const gone = difference(
    named(seen.type, fieldsOf(seen.type, seen.object)),
    named(seen.type, fieldsOf(seen.type, part.object)),
  );
  const dangling = intersection(gone, named(seen.type, before));
  const result = toStored(withoutFields(seen.type, seen.object, dangling), last.apiVersion);
  return versions.convert(result, entry.apiVersion)!.object;
}

const named = withNamedFields;

function managedByVersion(first: string, managers: readonly Manager[]): Map<string, FieldSet> {
  const result = new Map<string, FieldSet>([[first, {}]]);
  for (const { apiVersion, fields } of managers) result.set(apiVersion, union(result.get(apiVersion) ?? {}, fields));
  return result;
}

/** Returns the managed fields for an apply that creates the object. */
export function managedFieldsOfApplied(type: FieldType, configuration: KubernetesObject, applier: Writer) {
  const { name, apiVersion, subresource, time } = applier;
  const fields = withoutUnowned(recursiveDifference(fieldsOf(type, configuration), applier.ignored));
  return encodeManagers([{ name, operation: 'Apply', apiVersion, subresource, time, fields }]);
}
