/**
 * A three-way merge of concurrent changes to one object. A field that only one side changed takes that side's value. If
 * both changed it differently, "mine" wins and a conflict is reported. Lists whose items have unique keys are merged
 * item by item; other lists are treated as one value.
 */
import { fieldPath } from './field-path.ts';
import { isRecord, itemKey, type JsonRecord, sameValue } from './values.ts';

export interface Conflict {
  /** The field's path, such as `spec.template.spec.containers.main.image`. */
  readonly field: string;
  readonly base: unknown;
  readonly mine: unknown;
  readonly theirs: unknown;
}

export interface Merged {
  readonly value: unknown;
  readonly conflicts: readonly Conflict[];
}

/** `base` is the common ancestor. Undefined represents an absent value. */
export function merge(base: unknown, mine: unknown, theirs: unknown): Merged {
  const conflicts: Conflict[] = [];
  const value = mergeAt([], base, mine, theirs, conflicts);
  return { value, conflicts };
}

type Path = readonly (string | number)[];

function mergeAt(path: Path, base: unknown, mine: unknown, theirs: unknown, conflicts: Conflict[]): unknown {
  if (sameValue(mine, base)) return theirs;
  if (sameValue(theirs, base) || sameValue(theirs, mine)) return mine;
  if (isRecord(mine) && isRecord(theirs) && (isRecord(base) || base === undefined))
    return mergeRecords(path, base ?? {}, mine, theirs, conflicts);
  if (Array.isArray(mine) && Array.isArray(theirs) && (Array.isArray(base) || base === undefined)) {
    const key = itemKey([base ?? [], mine, theirs]);
    if (key) return mergeLists(path, key, base ?? [], mine, theirs, conflicts);
  }
  conflicts.push({ field: fieldPath(path), base, mine, theirs });
  return mine;
}

function mergeRecords(
  path: Path,
  base: JsonRecord,
  mine: JsonRecord,
  theirs: JsonRecord,
  conflicts: Conflict[],
): JsonRecord {
  const merged: Record<string, unknown> = {};
  for (const name of new Set([...Object.keys(theirs), ...Object.keys(mine)])) {
    const value = mergeAt([...path, name], at(base, name), at(mine, name), at(theirs, name), conflicts);
    if (value !== undefined) merged[name] = value;
  }
  return merged;
}

/**
 * Merges two keyed lists. The result has the order of `mine` if that list was reordered, and of `theirs` otherwise.
 * Items that only the other list has come last.
 */
function mergeLists(
  path: Path,
  key: string,
  base: readonly unknown[],
  mine: readonly unknown[],
  theirs: readonly unknown[],
  conflicts: Conflict[],
): unknown[] {
  const byKey = (list: readonly unknown[]): JsonRecord =>
    Object.fromEntries(list.map((item) => [`=${(item as JsonRecord)[key]}`, item]));
  const [before, own, others] = [byKey(base), byKey(mine), byKey(theirs)];
  const isReordered = !sameValue(
    Object.keys(own).filter((name) => name in before),
    Object.keys(before).filter((name) => name in own),
  );
  const [first, second] = isReordered ? [own, others] : [others, own];
  return [...new Set([...Object.keys(first), ...Object.keys(second)])].flatMap((name) => {
    const item = mergeAt([...path, name.slice(1)], before[name], own[name], others[name], conflicts);
    return item === undefined ? [] : [item];
  });
}

const at = (record: JsonRecord, name: string) => (Object.hasOwn(record, name) ? record[name] : undefined);
