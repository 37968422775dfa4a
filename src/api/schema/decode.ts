/**
 * Decodes parsed JSON into a well-typed object according to a schema, imitating Go's decoding into structs.
 *
 * - A value of the wrong type is an error, which usually names the struct, path and type, as in Go.
 * - Unknown fields are dropped and reported (`unknown field "spec.foo"`).
 * - A null field counts as absent. In a list or map, null becomes the zero value.
 * - Empty values that Kubernetes omits when it serializes are dropped (`hostNetwork: false`, `labels: {}`), except an
 *   empty `metadata.managedFields`.
 * - An absent field gets its schema's scalar default, unless that is the zero value (a port's protocol becomes TCP).
 * - Quantities and timestamps are converted to canonical form, and base64 is validated.
 *
 * The result shares nothing with the input except free-form parts (RawExtension, JSON, FieldsV1).
 */
import { formatQuantity, parseQuantity } from '../meta/quantity.ts';
import { isEmpty } from './empty-fields.ts';
import { goDefinition, goType, jsonKind } from './go-type.ts';
import { type Schema, type SchemaSet, specialTypes } from './schema.ts';

/** Thrown for a value that cannot be decoded. The message imitates Go's. */
export class DecodeError extends Error {
  override readonly name = 'DecodeError';
}

export interface Decoded {
  readonly value: Record<string, unknown>;
  /**
   * The paths of the first `maxReportedFields` unknown fields, such as `spec.containers[0].foo`, in the order in which
   * they were found.
   */
  readonly unknownFields: readonly string[];
}

/** The maximum number of unknown fields reported, as in Kubernetes. */
const maxReportedFields = 100;

/** @throws DecodeError */
export function decodeBySchema(schemas: SchemaSet, definition: string, value: unknown): Decoded {
  const decoder = new Decoder(schemas);
  const decoded = decoder.definition(definition, value, top);
  return { value: decoded as Record<string, unknown>, unknownFields: decoder.unknownFields };
}

/** The decoder's position. Path strings are built from it only when needed. */
interface Place {
  /** The name of the innermost struct. */
  readonly struct: string;
  readonly outer: Place | undefined;
  /** `.field`, `.key` of a map, or `[index]`. */
  readonly step: string;
  readonly isField: boolean;
}

const top: Place = { struct: '', outer: undefined, step: '', isField: false };

/** Returns a path such as `spec.containers[0].foo`. `fieldsOnly` omits indexes and map keys, as Go's type errors do. */
function pathOf(place: Place, fieldsOnly = false): string {
  let path = '';
  for (let at: Place | undefined = place; at; at = at.outer) if (at.isField || !fieldsOnly) path = at.step + path;
  return path.replace(/^\./, '');
}

/** The fast path: whether the value is a string or boolean that needs no conversion. */
function isPlain({ type, $ref, format }: Schema, value: unknown): boolean {
  if ($ref !== undefined) return false;
  if (type === 'string') return typeof value === 'string' && format !== 'byte';
  return type === 'boolean' && typeof value === 'boolean';
}

class Decoder {
  readonly #schemas: SchemaSet;
  readonly unknownFields: string[] = [];

  constructor(schemas: SchemaSet) {
    this.#schemas = schemas;
  }

  definition(name: string, value: unknown, place: Place): unknown {
    switch (name) {
      case specialTypes.quantity:
        return decodeQuantity(value);
      case specialTypes.intOrString:
        return decodeIntOrString(value);
      case specialTypes.time:
        return decodeTime(value, 0);
      case specialTypes.microTime:
        return decodeTime(value, 6);
      default:
    }
    const schema = this.#schemas.get(name);
    if (schema.properties) return this.#struct(name, schema.properties, value, place);
    // Free-form types (RawExtension, JSON, FieldsV1) are returned unchanged.
    return value;
  }

  #struct(name: string, properties: Readonly<Record<string, Schema>>, value: unknown, place: Place): unknown {
    if (!isRecord(value)) throw typeError(value, goDefinition(name), place);
    const struct = name.slice(name.lastIndexOf('.') + 1);
    const result: Record<string, unknown> = {};
    for (const key of Object.keys(value)) {
      const inner = value[key];
      const schema = Object.hasOwn(properties, key) ? properties[key] : undefined;
      if (schema === undefined) {
        if (this.unknownFields.length < maxReportedFields)
          this.unknownFields.push(pathOf({ struct, outer: place, step: `.${key}`, isField: true }));
        continue;
      }
      // In-process callers may pass undefined, which counts as absent.
      if (inner === null || inner === undefined) continue;
      const decoded = isPlain(schema, inner)
        ? inner
        : this.#value(schema, inner, { struct, outer: place, step: `.${key}`, isField: true });
      if (isEmpty(decoded) && this.#schemas.omittedWhenEmpty(name).has(key)) {
        // Keep an empty managedFields list, with which a client asks to clear the managed fields. See
        // `src/api/managed-fields`.
        const isReset = key === 'managedFields' && pathOf(place) === 'metadata';
        if (!isReset) continue;
      }
      result[key] = decoded;
    }
    for (const [key, value] of this.#schemas.scalarDefaults(name)) result[key] ??= value;
    return result;
  }

  #value(schema: Schema, value: unknown, place: Place): unknown {
    if (schema.$ref !== undefined) return this.definition(schema.$ref, value, place);
    switch (schema.type) {
      case 'string':
        if (typeof value !== 'string') throw typeError(value, goType(schema), place);
        return schema.format === 'byte' ? decodeBase64(value) : value;
      case 'integer':
        return decodeInteger(value, schema, place);
      case 'number':
        if (typeof value !== 'number') throw typeError(value, goType(schema), place);
        return value;
      case 'boolean':
        if (typeof value !== 'boolean') throw typeError(value, goType(schema), place);
        return value;
      case 'array': {
        if (!Array.isArray(value)) throw typeError(value, goType(schema), place);
        const items = schema.items ?? {};
        return value.map((item, index) => this.#element(items, item, below(place, `[${index}]`)));
      }
      case 'object': {
        if (!schema.additionalProperties) return value;
        if (!isRecord(value)) throw typeError(value, goType(schema), place);
        const result: Record<string, unknown> = {};
        for (const [key, item] of Object.entries(value)) {
          if (item === undefined) continue;
          const decoded = this.#element(schema.additionalProperties, item, below(place, `.${key}`));
          setKey(result, key, decoded);
        }
        return result;
      }
      default:
        return value;
    }
  }

  /**
   * Decodes a list item or map value. Null becomes the zero value of a string, number, boolean, quantity or struct, and
   * stays null for other types, such as a timestamp.
   */
  #element(schema: Schema, value: unknown, place: Place): unknown {
    if (value !== null) return this.#value(schema, value, place);
    const resolved = this.#schemas.resolve(schema);
    if (schema.$ref === specialTypes.quantity) return '0';
    if (schema.$ref === specialTypes.intOrString) return 0;
    if (resolved.properties) return {};
    if (resolved.type === 'string') return schema.$ref === undefined ? '' : null;
    if (resolved.type === 'integer' || resolved.type === 'number') return 0;
    if (resolved.type === 'boolean') return false;
    return null;
  }
}

/** Sets an own property. A plain assignment to the key `__proto__` would set the prototype instead. */
function setKey(target: Record<string, unknown>, key: string, value: unknown): void {
  if (key === '__proto__')
    Object.defineProperty(target, key, { value, enumerable: true, configurable: true, writable: true });
  else target[key] = value;
}

/** Returns the position of a list item or map entry. */
function below(outer: Place, step: string): Place {
  return { struct: outer.struct, outer, step, isField: false };
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

function typeError(value: unknown, type: string, place: Place, literal = ''): DecodeError {
  const where = place.struct === '' ? 'value' : `struct field ${place.struct}.${pathOf(place, true)}`;
  return new DecodeError(`json: cannot unmarshal ${jsonKind(value)}${literal} into Go ${where} of type ${type}`);
}

function decodeInteger(value: unknown, schema: Schema, place: Place): number {
  const type = goType(schema);
  if (typeof value !== 'number') throw typeError(value, type, place);
  const limit = type === 'int32' ? 2 ** 31 : 2 ** 63;
  if (!Number.isInteger(value) || value < -limit || value >= limit) throw typeError(value, type, place, ` ${value}`);
  return value;
}

function decodeQuantity(value: unknown): string {
  if (typeof value !== 'string' && typeof value !== 'number') {
    throw new DecodeError(`json: cannot unmarshal ${jsonKind(value)} into Go value of type resource.Quantity`);
  }
  try {
    return formatQuantity(parseQuantity(String(value).trim()));
  } catch (error) {
    throw new DecodeError((error as Error).message, { cause: error });
  }
}

function decodeIntOrString(value: unknown): string | number {
  if (typeof value === 'string') return value;
  if (typeof value !== 'number') {
    throw new DecodeError(`json: cannot unmarshal ${jsonKind(value)} into Go value of type int32`);
  }
  if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 31) {
    throw new DecodeError(`json: cannot unmarshal number ${value} into Go value of type int32`);
  }
  return value;
}

const rfc3339 = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}(?:[.,](\d+))?(?:Z|[+-]\d{2}:\d{2})$/;

/** Caches recent `Time` values by input text, because objects written together often share them. */
const knownTimes = new Map<string, string>();
const maxKnownTimes = 256;

/** Returns the time in UTC, with whole seconds for `Time` and microseconds for `MicroTime`. */
function decodeTime(value: unknown, fractionDigits: 0 | 6): string {
  if (typeof value !== 'string') {
    throw new DecodeError(`json: cannot unmarshal ${jsonKind(value)} into Go value of type string`);
  }
  if (fractionDigits > 0) return readTime(value, fractionDigits);
  let time = knownTimes.get(value);
  if (time === undefined) {
    time = readTime(value, fractionDigits);
    if (knownTimes.size >= maxKnownTimes) knownTimes.clear();
    knownTimes.set(value, time);
  }
  return time;
}

function readTime(value: string, fractionDigits: 0 | 6): string {
  const match = rfc3339.exec(value);
  const timeMs = match ? Date.parse(value.replace(',', '.')) : Number.NaN;
  if (!match || Number.isNaN(timeMs)) {
    const layout = fractionDigits === 0 ? '2006-01-02T15:04:05Z07:00' : '2006-01-02T15:04:05.000000Z07:00';
    throw new DecodeError(`parsing time ${JSON.stringify(value)} as ${JSON.stringify(layout)}: not an RFC 3339 time`);
  }
  const seconds = new Date(timeMs).toISOString().slice(0, 19);
  const fraction = (match[1] ?? '').slice(0, fractionDigits).padEnd(fractionDigits, '0');
  return fractionDigits === 0 ? `${seconds}Z` : `${seconds}.${fraction}Z`;
}

const base64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/;

function decodeBase64(value: string): string {
  const text = value.includes('\n') || value.includes('\r') ? value.replace(/[\r\n]/g, '') : value;
  if (base64.test(text)) return text;
  const bad = text.search(/[^A-Za-z0-9+/=]/);
  throw new DecodeError(`illegal base64 data at input byte ${bad >= 0 ? bad : text.length - (text.length % 4)}`);
}
