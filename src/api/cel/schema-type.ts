/** Derives CEL types from OpenAPI schemas, for built-in kinds and custom resources. */

import { celTypes } from '../../lib/cel/index.ts';
import { escapeName } from '../custom-resources/rules/escape.ts';
import type { StructuralSchema } from '../custom-resources/schema/schema.ts';
import { type Schema, type SchemaSet, specialTypes } from '../schema/schema.ts';

const { boolType, bytesType, doubleType, dynType, intType, listOf, mapOf, stringType, timestampType } = celTypes;
type CelType = celTypes.CelType;
type StructType = celTypes.StructType;

/** The schema types that accept both a string and a number, and are therefore dyn in CEL. */
const eitherWay = new Set<string>([specialTypes.quantity, specialTypes.intOrString]);
const times = new Set<string>([specialTypes.time, specialTypes.microTime]);

const known = new WeakMap<SchemaSet, Map<string, CelType>>();

/** Returns the type of the named schema definition, or undefined if it is unknown. */
export function typeOfDefinition(schemas: SchemaSet, name: string): CelType | undefined {
  const types = known.get(schemas) ?? new Map<string, CelType>();
  known.set(schemas, types);
  const found = types.get(name);
  if (found) return found;
  const schema = schemas.definitions.get(name);
  if (!schema) return undefined;
  const type = eitherWay.has(name) ? dynType : times.has(name) ? timestampType : typeOfSchema(schemas, schema, name);
  types.set(name, type);
  return type;
}

/** Returns the CEL type of `schema`. References are resolved through `schemas`. */
export function typeOfSchema(schemas: SchemaSet, schema: Schema, name: string): CelType {
  if (schema.$ref !== undefined) return typeOfDefinition(schemas, schema.$ref) ?? dynType;
  switch (schema.type) {
    case 'boolean':
      return boolType;
    case 'integer':
      return intType;
    case 'number':
      return doubleType;
    case 'string':
      return schema.format === 'byte' ? bytesType : schema.format === 'date-time' ? timestampType : stringType;
    case 'array':
      return listOf(schema.items ? typeOfSchema(schemas, schema.items, `${name}.@idx`) : dynType);
    default:
      return objectType(schemas, schema, name);
  }
}

function objectType(schemas: SchemaSet, schema: Schema, name: string): CelType {
  const { properties, additionalProperties } = schema;
  if (additionalProperties) return mapOf(stringType, typeOfSchema(schemas, additionalProperties, `${name}.@elem`));
  if (!properties || (schema as StructuralSchema)['x-kubernetes-preserve-unknown-fields']) return dynType;
  let fields: StructType['fields'] | undefined;
  const make = () =>
    new Map(
      Object.entries(properties).flatMap(([jsonName, schema]) => {
        const own = escapeName(jsonName);
        return own === undefined
          ? []
          : [[own, { type: typeOfSchema(schemas, schema, `${name}.${jsonName}`), jsonName }]];
      }),
    );
  return {
    kind: 'struct',
    name,
    // Computed lazily, because types can be recursive.
    get fields() {
      fields ??= make();
      return fields;
    },
  };
}
