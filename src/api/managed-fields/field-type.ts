/**
 * The schema information that managed fields need: which maps and lists are atomic, which are merged, and by which
 * keys. It is compiled from a built-in or structural schema. Without schema information, maps are merged and lists are
 * atomic.
 */
import type { Schema, SchemaSet } from '../schema/schema.ts';

export type FieldType = ScalarType | MapType | ListType | AnyType;

export interface ScalarType {
  readonly kind: 'scalar';
  readonly scalar: 'string' | 'numeric' | 'boolean' | 'untyped';
}

/** The type follows from the value: maps are merged by key, and lists are atomic. */
export interface AnyType {
  readonly kind: 'any';
}

export interface MapType {
  readonly kind: 'map';
  readonly atomic: boolean;
  readonly fields: ReadonlyMap<string, StructField>;
  /** The type of undeclared keys; undefined if none are allowed. */
  readonly element: FieldType | undefined;
  /** The fields whose `always` flag is set. */
  readonly always: readonly StructField[];
}

export interface StructField {
  readonly name: string;
  /** The field's path element, `f:NAME`. */
  readonly element: string;
  readonly type: FieldType;
  /**
   * Whether Go clients always serialize the field, so that absent equals `zero`. This determines whether writing the
   * first field in `.spec` also counts as changing `.spec` itself.
   */
  readonly always: boolean;
  readonly zero: unknown;
}

export interface ListType {
  readonly kind: 'list';
  readonly mode: 'atomic' | 'set' | 'map';
  /** The keys of a `map` list, sorted by name. */
  readonly keys: readonly ListKey[];
  readonly element: FieldType;
}

export interface ListKey {
  readonly name: string;
  /** The key's quoted name and colon (`"NAME":`), as it appears in a path element. */
  readonly prefix: string;
  readonly defaultValue: unknown;
}

export const anyType: AnyType = { kind: 'any' };
const anyMap: MapType = { kind: 'map', atomic: false, fields: new Map(), element: anyType, always: [] };
const anyList: ListType = { kind: 'list', mode: 'atomic', keys: [], element: anyType };
const anyScalar: ScalarType = { kind: 'scalar', scalar: 'untyped' };

/** Resolves the type `any` to the concrete type of the value. */
export function typeOfValue(type: FieldType, value: unknown): Exclude<FieldType, AnyType> {
  if (type.kind !== 'any') return type;
  if (Array.isArray(value)) return anyList;
  return value !== null && typeof value === 'object' ? anyMap : anyScalar;
}

/** Returns the type of the value at `key` in a map. */
export function fieldTypeOf(type: MapType, key: string): FieldType | undefined {
  return type.fields.get(key)?.type ?? type.element;
}

/** Returns the cached type of a definition, such as `io.k8s.api.apps.v1.Deployment`. */
export function fieldTypeOfDefinition(schemas: SchemaSet, name: string): FieldType {
  let compiler = compilers.get(schemas);
  if (!compiler) {
    compiler = new Compiler(schemas, false);
    compilers.set(schemas, compiler);
  }
  return compiler.definition(name);
}

const compilers = new WeakMap<SchemaSet, Compiler>();

/** Compiles the type of a structural schema. The result is not cached, so callers should keep it. */
export function fieldTypeOfSchema(schemas: SchemaSet, schema: Schema): FieldType {
  return new Compiler(schemas, true).schema(schema);
}

/** Compiles the type of a custom resource, adding the standard metadata. Without a schema, any field is allowed. */
export function fieldTypeOfCustomResource(schemas: SchemaSet, schema: Schema | undefined): FieldType {
  return fieldTypeOfSchema(schemas, asResource(schema ?? { 'x-kubernetes-preserve-unknown-fields': true }));
}

const objectMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';

function asResource(schema: StructuralSchema): StructuralSchema {
  const own = { apiVersion: { type: 'string' }, kind: { type: 'string' }, metadata: { $ref: objectMeta } } as const;
  const { 'x-kubernetes-embedded-resource': _, ...rest } = schema;
  return { ...rest, type: 'object', properties: { ...schema.properties, ...own } };
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** A structural schema, as used by CustomResourceDefinitions, with its Kubernetes extensions. */
interface StructuralSchema extends Schema {
  readonly 'x-kubernetes-preserve-unknown-fields'?: boolean;
  readonly 'x-kubernetes-int-or-string'?: boolean;
  readonly 'x-kubernetes-embedded-resource'?: boolean;
}

class Compiler {
  readonly #schemas: SchemaSet;
  readonly #definitions = new Map<string, FieldType>();

  /**
   * True for structural schemas, such as those of custom resources. Their objects do not pass through Go structs, so no
   * field has an implicit zero value.
   */
  readonly #structural: boolean;

  constructor(schemas: SchemaSet, structural: boolean) {
    this.#schemas = schemas;
    this.#structural = structural;
  }

  definition(name: string): FieldType {
    const known = this.#definitions.get(name);
    if (known) return known;
    const schema = this.#schemas.get(name);
    if (!schema.properties) {
      const type = this.schema(schema);
      this.#definitions.set(name, type);
      return type;
    }
    // Register the type before filling it, because definitions can be recursive.
    const type = newMap(schema);
    this.#definitions.set(name, type);
    this.#fill(type, schema);
    return type;
  }

  schema(schema: StructuralSchema): FieldType {
    if (schema.$ref !== undefined) return withMapType(this.definition(schema.$ref), schema);
    if (schema['x-kubernetes-int-or-string']) return anyScalar;
    if (schema['x-kubernetes-embedded-resource']) return this.schema(asResource(schema));
    switch (schema.type) {
      case 'string':
        return { kind: 'scalar', scalar: !schema.format || schema.format === 'byte' ? 'string' : 'untyped' };
      case 'integer':
      case 'number':
        return { kind: 'scalar', scalar: 'numeric' };
      case 'boolean':
        return { kind: 'scalar', scalar: 'boolean' };
      case 'array':
        return this.#list(schema);
      case 'object': {
        if (!schema.properties && !schema.additionalProperties) {
          return schema['x-kubernetes-map-type'] === 'atomic' ? { ...anyMap, atomic: true } : anyType;
        }
        const type = newMap(schema);
        this.#fill(type, schema);
        return type;
      }
      default:
        // A schema with `oneOf` and no type is a scalar such as a quantity, which is a number or a string.
        return schema.oneOf ? anyScalar : anyType;
    }
  }

  #fill(type: Mutable<MapType>, schema: StructuralSchema): void {
    const fields = new Map<string, StructField>();
    for (const [name, property] of Object.entries(schema.properties ?? {})) {
      const inner = this.schema(property);
      const written = isObject(property.default) || (schema.required?.includes(name) ?? false);
      const always = written && !this.#structural;
      fields.set(name, {
        name,
        element: `f:${name}`,
        type: inner,
        always,
        zero: always ? zeroOf(inner, property) : undefined,
      });
    }
    type.fields = fields;
    type.always = [...fields.values()].filter((field) => field.always);
    if (schema.additionalProperties) type.element = this.schema(schema.additionalProperties);
    else if (schema['x-kubernetes-preserve-unknown-fields']) type.element = anyType;
  }

  #list(schema: StructuralSchema): ListType {
    const items: StructuralSchema = schema.items ?? {};
    const mode = schema['x-kubernetes-list-type'] ?? 'atomic';
    const properties = this.#schemas.resolve(items).properties ?? {};
    const names = mode === 'map' ? [...(schema['x-kubernetes-list-map-keys'] ?? [])].sort() : [];
    const keys = names.map((name) => ({
      name,
      prefix: `${JSON.stringify(name)}:`,
      defaultValue: keyDefault(properties[name]),
    }));
    return {
      kind: 'list',
      mode: mode === 'map' && keys.length === 0 ? 'atomic' : mode,
      keys,
      element: this.schema(items),
    };
  }
}

/** Returns the scalar default of a list key. An item that omits the key is identified by this default. */
function keyDefault(property: Schema | undefined): unknown {
  const value = property?.default;
  return typeof value === 'object' ? undefined : value;
}

function newMap(schema: Schema): Mutable<MapType> {
  return {
    kind: 'map',
    atomic: schema['x-kubernetes-map-type'] === 'atomic',
    fields: new Map(),
    element: undefined,
    always: [],
  };
}

/** A map type marker next to a `$ref` overrides the one in the referenced definition. */
function withMapType(type: FieldType, schema: Schema): FieldType {
  const wanted = schema['x-kubernetes-map-type'];
  if (wanted === undefined || type.kind !== 'map' || type.atomic === (wanted === 'atomic')) return type;
  return { ...type, atomic: wanted === 'atomic' };
}

function zeroOf(type: FieldType, property: Schema): unknown {
  if (type.kind === 'map' && isObject(property.default)) return {};
  if (type.kind !== 'scalar') return null;
  switch (type.scalar) {
    case 'string':
      return '';
    case 'numeric':
      return 0;
    case 'boolean':
      return false;
    case 'untyped':
      return null;
  }
}

function isObject(value: unknown): boolean {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}
