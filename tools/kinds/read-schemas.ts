/** Reads the schemas of a Kubernetes release from its OpenAPI v3 documents, without their descriptions. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Release } from './release.ts';

export interface Schema {
  [key: string]: unknown;
  type?: string;
  format?: string;
  /** A definition name, without the `#/components/schemas/` prefix once `compact` has run. */
  $ref?: string;
  allOf?: Schema[];
  oneOf?: Schema[];
  items?: Schema;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema;
  required?: string[];
  enum?: string[];
}

export type Schemas = Record<string, Schema>;

const refPrefix = '#/components/schemas/';
/**
 * Matches the OpenAPI documents to read: the stable API versions, the `/version` endpoint, and
 * admissionregistration.k8s.io/v1beta1, the only beta version that Trimast can enable.
 */
const servedVersion = /(__v\d+|__admissionregistration\.k8s\.io__v1beta1|^version)_openapi\.json$/;

/** Yields the definitions as published. A definition that appears in several documents is yielded once for each. */
export function* publishedSchemas(release: Release): Iterable<[name: string, schema: Schema]> {
  const folder = join(release.module('kubernetes'), 'api/openapi-spec/v3');
  for (const file of readdirSync(folder).sort()) {
    if (!servedVersion.test(file)) continue;
    const document = JSON.parse(readFileSync(join(folder, file), 'utf8'));
    yield* Object.entries<Schema>(document.components?.schemas ?? {});
  }
}

export function readSchemas(release: Release): Schemas {
  const root = release.module('kubernetes');
  const schemas: Schemas = {};
  for (const [name, schema] of publishedSchemas(release)) {
    schemas[name] = withKindsOf(schemas[name] ?? compact(schema), schema);
  }
  addEnums(schemas, readFileSync(join(root, 'pkg/generated/openapi/zz_generated.openapi.go'), 'utf8'));
  return schemas;
}

/**
 * Merges the group-version-kinds of two schemas. A shared type such as DeleteOptions lists only one group in each
 * document.
 */
export function withKindsOf(schema: Schema, other: Schema): Schema {
  const key = 'x-kubernetes-group-version-kind';
  const kinds = [schema[key], other[key]].flatMap((list) => (list as object[] | undefined) ?? []);
  const byText = new Map(kinds.map((kind) => [JSON.stringify(kind), kind]));
  return kinds.length === 0 ? schema : { ...schema, [key]: [...byText.keys()].sort().map((text) => byText.get(text)) };
}

/** Drops descriptions, unwraps an `allOf` with a single schema, and removes the prefix from references. */
function compact(schema: Schema): Schema {
  if (schema.allOf?.length === 1) {
    const { allOf, description, ...rest } = schema;
    return { ...compact(allOf[0]!), ...rest };
  }
  const result: Schema = {};
  for (const [key, value] of Object.entries(schema)) {
    if (key === 'description') continue;
    if (key === '$ref') result.$ref = (value as string).slice(refPrefix.length);
    else if (key === 'items' || key === 'additionalProperties') result[key] = compact(value as Schema);
    else if (key === 'oneOf') result.oneOf = (value as Schema[]).map(compact);
    else if (key === 'properties') {
      result.properties = Object.fromEntries(
        Object.entries(value as Schemas).map(([name, inner]) => [name, compact(inner)]),
      );
    } else result[key] = value;
  }
  return result;
}

/**
 * Adds enum values from the generated Go source. A running API server publishes them, but the OpenAPI documents in the
 * source tree lack them.
 */
export function addEnums(schemas: Schemas, goSource: string): void {
  // Matches schemas by the last three parts of their name, because the Go functions are named after the end of the
  // package path: `schema_k8sio_api_core_v1_Pod`, `schema_pkg_apis_meta_v1_Status`.
  const suffixOf = (name: string) => name.split(/[._]/).slice(-3).join('.');
  const bySuffix = new Map(Object.entries(schemas).map(([name, schema]) => [suffixOf(name), schema]));
  let definition: Schema | undefined;
  let property: Schema | undefined;
  for (const line of goSource.split('\n')) {
    const name = /^func schema_(\w+)\(/.exec(line)?.[1];
    if (name) {
      definition = bySuffix.get(suffixOf(name));
      property = undefined;
    }
    const field = /^\t{5}"([^"]+)": \{$/.exec(line)?.[1];
    if (field) property = definition?.properties?.[field];
    const values = /^\t+Enum: +\[\]interface\{\}\{(.*)\},$/.exec(line)?.[1];
    if (values && property)
      (property.items ?? property.additionalProperties ?? property).enum = JSON.parse(`[${values}]`);
  }
}
