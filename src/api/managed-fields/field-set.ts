/**
 * Sets of field paths, represented directly in their stored form, FieldsV1. Each key is a path element (`f:NAME`,
 * `k:{…}`, `v:VALUE`, `i:INDEX`; see `path-element.ts`), and its value is the set below it. `.` marks the path itself
 * as a member, and an empty object is a member without children. At the root, `{}` is the empty set.
 *
 *     {"f:spec": {"f:replicas": {}, "f:selector": {".": {}, "f:app": {}}}}
 *     holds .spec.replicas, .spec.selector, .spec.selector.app
 *
 * Sets are immutable, and results may share parts with their inputs.
 */
export interface FieldSet {
  readonly [element: string]: FieldSet;
}

/** A set under construction. */
export type MutableFieldSet = { [element: string]: FieldSet };

export const emptyFields: FieldSet = Object.freeze({});

/** The key that marks a path with children as a member. */
export const self = '.';

export function isEmptySet(set: FieldSet): boolean {
  for (const _ in set) return false;
  return true;
}

/** Whether the node's own path is in the set. */
export function isMember(node: FieldSet): boolean {
  return self in node || isEmptySet(node);
}

/** Builds a node from its membership and its children. Returns undefined if it has neither. */
export function nodeOf(member: boolean, below: FieldSet): FieldSet | undefined {
  if (isEmptySet(below)) return member ? emptyFields : undefined;
  return member ? { [self]: emptyFields, ...below } : below;
}

function withoutSelf(node: FieldSet): FieldSet {
  if (!(self in node)) return node;
  const { [self]: _, ...below } = node;
  return below;
}

export function union(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(a)) return b;
  if (isEmptySet(b)) return a;
  const result: MutableFieldSet = { ...a };
  for (const element in b) {
    const left = a[element];
    const right = b[element]!;
    result[element] = left === undefined ? right : unionNode(left, right);
  }
  return result;
}

function unionNode(a: FieldSet, b: FieldSet): FieldSet {
  const member = isMember(a) || isMember(b);
  return nodeOf(member, union(withoutSelf(a), withoutSelf(b))) ?? emptyFields;
}

/** Returns the paths of `a` that are not in `b`. Removing a path does not remove the paths below it. */
export function difference(a: FieldSet, b: FieldSet): FieldSet {
  return combine(a, b, (left, right) =>
    nodeOf(isMember(left) && !isMember(right), difference(below(left), below(right))),
  );
}

/** Returns the paths of `a` that are neither in `b` nor below a path of `b`. */
export function recursiveDifference(a: FieldSet, b: FieldSet): FieldSet {
  return combine(a, b, (left, right) => {
    if (isMember(right)) return undefined;
    return nodeOf(isMember(left), recursiveDifference(below(left), below(right)));
  });
}

function below(node: FieldSet): FieldSet {
  return withoutSelf(node);
}

/**
 * Returns `a` with `change` applied to every element that both sets have. An element is removed if `change` returns
 * undefined.
 */
function combine(
  a: FieldSet,
  b: FieldSet,
  change: (left: FieldSet, right: FieldSet) => FieldSet | undefined,
): FieldSet {
  let result: MutableFieldSet | undefined;
  for (const element in b) {
    const left = a[element];
    if (left === undefined) continue;
    const changed = change(left, b[element]!);
    if (changed === left) continue;
    result ??= { ...a };
    if (changed === undefined) delete result[element];
    else result[element] = changed;
  }
  return result ?? a;
}

export function intersection(a: FieldSet, b: FieldSet): FieldSet {
  const result: MutableFieldSet = {};
  for (const element in a) {
    const right = b[element];
    if (right === undefined) continue;
    const left = a[element]!;
    const both = nodeOf(isMember(left) && isMember(right), intersection(below(left), below(right)));
    if (both) result[element] = both;
  }
  return result;
}

export function equalSets(a: FieldSet, b: FieldSet): boolean {
  let count = 0;
  for (const element in a) {
    const right = b[element];
    if (right === undefined || !equalSets(a[element]!, right)) return false;
    count++;
  }
  for (const _ in b) count--;
  return count === 0;
}

/** Whether the path is in the set. */
export function hasPath(set: FieldSet, path: readonly string[]): boolean {
  let node = set;
  for (const element of path) {
    const next = node[element];
    if (next === undefined) return false;
    node = next;
  }
  return path.length > 0 && isMember(node);
}

export function setOfPath(path: readonly string[]): FieldSet {
  return path.reduceRight<FieldSet>((node, element) => ({ [element]: node }), emptyFields);
}

/** Returns all paths. At each level, members come before deeper paths, sorted by element. */
export function pathsOf(set: FieldSet, prefix: readonly string[] = []): string[][] {
  const elements = Object.keys(set)
    .filter((element) => element !== self)
    .sort();
  const members = elements.filter((element) => isMember(set[element]!)).map((element) => [...prefix, element]);
  const deeper = elements.flatMap((element) => pathsOf(set[element]!, [...prefix, element]));
  return [...members, ...deeper];
}
