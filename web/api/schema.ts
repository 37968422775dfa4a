/**
 * The fields of each kind, from the server's OpenAPI v3 documents. The document of a group and version is fetched on
 * first use.
 */
import { item } from '../edit/yaml-place.ts';
import { getJson } from './call.ts';
import { reach } from './persist.ts';

export interface Field {
  readonly name: string;
  /** The OpenAPI type, such as `string`, `integer`, `object` or `array`. */
  readonly type: string;
  readonly description: string;
}

interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly type?: string;
  readonly description?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly 'x-kubernetes-group-version-kind'?: readonly { group: string; version: string; kind: string }[];
}

export type Schemas = Readonly<Record<string, Schema>>;

const documents = new Map<string, Promise<Schemas>>();

/** Returns the fields at `path`, or an empty list if there is no schema for it or the document could not be fetched. */
export async function findFields(apiVersion: string, kind: string, path: readonly string[]): Promise<Field[]> {
  if (!/^[\w./-]+$/.test(apiVersion)) return [];
  const address = `/openapi/v3/${apiVersion.includes('/') ? 'apis' : 'api'}/${apiVersion}`;
  let document = documents.get(address);
  if (!document) {
    document = reach(() => getJson<{ components?: { schemas?: Schemas } }>(address)).then(
      ({ components }) => components?.schemas ?? {},
      () => ({}),
    );
    documents.set(address, document);
  }
  return fieldsAt(await document, apiVersion, kind, path);
}

export function fieldsAt(schemas: Schemas, apiVersion: string, kind: string, path: readonly string[]): Field[] {
  const [version, group = ''] = apiVersion.split('/').reverse();
  const root = Object.values(schemas).find((schema) =>
    schema['x-kubernetes-group-version-kind']?.some(
      (one) => one.kind === kind && one.group === group && one.version === version,
    ),
  );
  let schema = root;
  for (const name of path) schema = schema && resolve(schemas, below(schema, name));
  return Object.entries(schema?.properties ?? {}).map(([name, property]) => {
    const { type = 'object', description = '' } = { ...resolve(schemas, property), ...property };
    return { name, type, description };
  });
}

function below({ properties, items, additionalProperties }: Schema, name: string): Schema | undefined {
  if (name === item) return items;
  return properties?.[name] ?? (typeof additionalProperties === 'object' ? additionalProperties : undefined);
}

function resolve(schemas: Schemas, schema: Schema | undefined): Schema | undefined {
  const reference = schema?.$ref ?? schema?.allOf?.[0]?.$ref;
  return reference ? schemas[reference.split('/').at(-1)!] : schema;
}
