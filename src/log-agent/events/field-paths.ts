/**
 * Accesses event fields by path. `a.b` means the field `b` inside `a`, or a field named `a.b`. Pure; inputs are never
 * mutated.
 */
import type { FieldValue } from '../record.ts';

export type Fields = Readonly<Record<string, FieldValue>>;

export function isObject(value: FieldValue | undefined): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function fieldAt(fields: Fields, path: string): FieldValue | undefined {
  if (Object.hasOwn(fields, path)) return fields[path];
  for (const [first, rest] of splits(fields, path)) {
    const inner = fields[first];
    const found = isObject(inner) ? fieldAt(inner, rest) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Returns the field's new value, or undefined to remove the field. */
type Change = (value: FieldValue) => FieldValue | undefined;

/** Returns every value that the path matches, including inside list items. */
export function valuesAt(fields: Fields, path: string): FieldValue[] {
  const values: FieldValue[] = [];
  changeField(fields, path, (value) => {
    values.push(value);
    return value;
  });
  return values;
}

/** Applies `change` to every field that the path matches, including inside list items. */
export function changeField(fields: Fields, path: string, change: Change): Fields {
  return changeMatching(fields, path, change, (name, rest) => name === rest);
}

/**
 * Like {@link changeField}, but also matches fields whose dotted names begin with the path: `a` matches a field named
 * `a.b`.
 */
export function changeSubtree(fields: Fields, path: string, change: Change): Fields {
  const isWithin = (name: string, rest: string) =>
    name === rest || (name[rest.length] === '.' && name.startsWith(rest));
  return changeMatching(fields, path, change, isWithin);
}

function changeMatching(
  fields: Fields,
  path: string,
  change: Change,
  matches: (name: string, rest: string) => boolean,
): Fields {
  const within = (value: FieldValue, rest: string): FieldValue => {
    if (Array.isArray(value)) return value.map((item) => within(item, rest));
    return isObject(value) ? changeMatching(value, rest, change, matches) : value;
  };
  // A Map preserves the order of the fields.
  let result: Map<string, FieldValue> | undefined;
  for (const name of Object.keys(fields)) {
    const old = fields[name]!;
    let value: FieldValue | undefined = old;
    if (matches(name, path)) value = change(old);
    else if (path[name.length] === '.' && path.startsWith(name)) value = within(old, path.slice(name.length + 1));
    if (value === old) continue;
    result ??= new Map(Object.entries(fields));
    if (value === undefined) result.delete(name);
    else result.set(name, value);
  }
  return result ? Object.fromEntries(result) : fields;
}

/** Applies `change` to every key and scalar, recursively. A changed number or boolean becomes a string. */
export function mapTexts(value: FieldValue, change: (text: string) => string): FieldValue {
  if (value === null) return value;
  if (Array.isArray(value)) return value.map((one) => mapTexts(one, change));
  if (!isObject(value)) {
    const changed = change(String(value));
    return changed === String(value) ? value : changed;
  }
  const result = new Map<string, FieldValue>();
  for (const [name, one] of Object.entries(value)) {
    let changed = change(name);
    // Masking can make different keys equal, so keep them unique.
    while (result.has(changed)) changed += `_${result.size}`;
    result.set(changed, mapTexts(one, change));
  }
  return Object.fromEntries(result);
}

/** Returns each way to split the path at a dot such that the part before the dot names a field. */
function splits(fields: Fields, path: string): [first: string, rest: string][] {
  const found: [string, string][] = [];
  for (let dot = path.indexOf('.'); dot >= 0; dot = path.indexOf('.', dot + 1))
    if (Object.hasOwn(fields, path.slice(0, dot))) found.push([path.slice(0, dot), path.slice(dot + 1)]);
  return found;
}
