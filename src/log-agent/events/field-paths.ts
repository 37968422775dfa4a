/** Fields of events by path. `a.b` is the field `b` of `a`, or the one that is called `a.b`. Pure; objects are never changed. */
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

/**
 * Changes every field that the path can mean, also in the items of lists. `change` returns what is to be in the field's
 * place; undefined: nothing.
 */
export function changeField(
  fields: Fields,
  path: string,
  change: (value: FieldValue) => FieldValue | undefined,
): Fields {
  let result = fields;
  if (Object.hasOwn(fields, path)) {
    const { [path]: old, ...others } = fields;
    const value = change(old!);
    // In its place: people read them in order.
    if (value !== old) result = value === undefined ? others : { ...fields, [path]: value };
  }
  for (const [first, rest] of splits(fields, path)) {
    const within = (value: FieldValue): FieldValue => {
      if (Array.isArray(value)) return value.map(within);
      return isObject(value) ? changeField(value, rest, change) : value;
    };
    const changed = within(fields[first]!);
    if (changed !== fields[first]) result = { ...result, [first]: changed };
  }
  return result;
}

/** Every name and value in it, however deep. A number or boolean that is changed becomes a string. */
export function mapTexts(value: FieldValue, change: (text: string) => string): FieldValue {
  if (value === null) return value;
  if (Array.isArray(value)) return value.map((one) => mapTexts(one, change));
  if (!isObject(value)) {
    const changed = change(String(value));
    return changed === String(value) ? value : changed;
  }
  const result = new Map<string, FieldValue>();
  for (const [name, one] of Object.entries(value)) {
    const changed = change(name);
    // Different names may be masked alike.
    result.set(result.has(changed) ? `${changed}_${result.size}` : changed, mapTexts(one, change));
  }
  return Object.fromEntries(result);
}

/** The ways to cut the path at a dot so that its first part names a field. */
function splits(fields: Fields, path: string): [first: string, rest: string][] {
  const found: [string, string][] = [];
  for (let dot = path.indexOf('.'); dot >= 0; dot = path.indexOf('.', dot + 1))
    if (Object.hasOwn(fields, path.slice(0, dot))) found.push([path.slice(0, dot), path.slice(dot + 1)]);
  return found;
}
