/** Converts the schemas of custom resources to their published OpenAPI form. */
import type { Schema } from '../schema/schema.ts';
import type { GroupVersionKind } from '../types.ts';
import type { StructuralSchema } from './schema/schema.ts';

type Json = Record<string, unknown>;

export const objectMetaDefinition = 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta';
const listMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ListMeta';
const conventions = 'https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md';
const apiVersion = {
  type: 'string',
  description: `APIVersion defines the version of the schema that this object is written in. More info: ${conventions}#resources`,
};
const kind = {
  type: 'string',
  description: `Kind is the type of this object, in CamelCase. It cannot be changed. More info: ${conventions}#types-kinds`,
};
const metadata = {
  $ref: objectMetaDefinition,
  description: `Standard object's metadata. More info: ${conventions}#metadata`,
};
const embedded = 'x-kubernetes-embedded-resource';
const preserve = 'x-kubernetes-preserve-unknown-fields';

/** For example, `com.example.stable.v1.CronTab` for CronTab in stable.example.com/v1. */
export function definitionNameOf({ group, version, kind: name }: GroupVersionKind): string {
  return `${group.split('.').reverse().join('.')}.${version}.${name}`;
}

/**
 * Returns the published schema of a kind, normally with apiVersion, kind and metadata added. For `version` 2, keeps
 * only the parts that OpenAPI v2 clients understand.
 */
export function openApiSchema(gvk: GroupVersionKind, schema: StructuralSchema, version: 2 | 3): Schema {
  const extension = {
    'x-kubernetes-group-version-kind': [{ group: gvk.group, kind: gvk.kind, version: gvk.version }],
  };
  // In OpenAPI v2, a schema that preserves unknown fields is published without properties, because clients would reject
  // all unlisted fields.
  if (version === 2 && schema[preserve]) return { type: 'object', ...extension } as unknown as Schema;
  const published = publish(schema, version);
  const properties = { ...(published.properties as object), apiVersion, kind, metadata };
  return { ...published, properties, ...extension } as unknown as Schema;
}

/** Returns the schema of the list kind. `item` is the definition name of the list's items. */
export function openApiListSchema(gvk: GroupVersionKind, listKind: string, item: string): Schema {
  return {
    description: `A list of ${gvk.kind}.`,
    type: 'object',
    required: ['items'],
    properties: {
      apiVersion,
      kind,
      items: { type: 'array', items: { $ref: item }, description: 'The objects.' },
      metadata: { $ref: listMeta, description: `Standard list metadata. More info: ${conventions}#types-kinds` },
    },
    'x-kubernetes-group-version-kind': [{ group: gvk.group, kind: listKind, version: gvk.version }],
  } as unknown as Schema;
}

function publish(schema: StructuralSchema, version: 2 | 3): Json {
  const plain = version === 2 ? forVersion2(schema) : schema;
  const { items, properties, additionalProperties, ...rest } = plain;
  const result: Json = { ...rest };
  if (plain['x-kubernetes-int-or-string']) delete result.type;
  if (items) result.items = publish(items, version);
  if (typeof additionalProperties === 'object') result.additionalProperties = publish(additionalProperties, version);
  else if (additionalProperties === true) result.additionalProperties = {};
  if (properties) {
    result.properties = Object.fromEntries(
      Object.entries(properties).map(([name, property]) => [name, publish(property, version)]),
    );
  }
  if (!schema[embedded] || (version === 2 && schema[preserve])) return result;
  const required = new Set([...(schema.required ?? []), 'kind', 'apiVersion']);
  return {
    ...result,
    properties: { ...(result.properties as object), apiVersion, kind, metadata },
    required: [...required],
  };
}

/**
 * Removes allOf, anyOf, oneOf, not and nullable. Omits the structure of nodes that are nullable or preserve unknown
 * fields.
 */
function forVersion2(schema: StructuralSchema): StructuralSchema {
  const { allOf: _, anyOf: __, oneOf: ___, not: ____, nullable, type, items, properties, required, ...rest } = schema;
  const keeps = schema[preserve] === true;
  const opaque = nullable === true || keeps;
  const shownItems = opaque ? undefined : items;
  const hidden = nullable === true || (type === 'object' && keeps) || (type === 'array' && !shownItems);
  const isOptional = (name: string) => properties?.[name]?.nullable === true;
  const stillRequired = required?.filter((name) => !isOptional(name));
  return {
    ...rest,
    ...(!hidden && type !== undefined && { type }),
    ...(shownItems && { items: shownItems }),
    ...(!opaque && properties && { properties }),
    ...(stillRequired && stillRequired.length > 0 && { required: stillRequired }),
  };
}

/** Descriptions of the metadata fields, for `kubectl explain`. */
export const metadataDescriptions: Readonly<Record<string, string>> = {
  annotations: 'Annotations are free-form key-value pairs for tools and libraries. Selectors cannot match them.',
  creationTimestamp:
    'CreationTimestamp is a timestamp: the server time at which the object was created, in UTC. Set by the server.',
  deletionGracePeriodSeconds:
    'DeletionGracePeriodSeconds is how long the object has to terminate gracefully. Set with deletionTimestamp.',
  deletionTimestamp:
    'DeletionTimestamp is the time after which the object will be deleted, once it has no finalizers. Set when deletion is requested.',
  finalizers:
    'Finalizers must be empty before the object is deleted. Each entry is removed by the responsible controller.',
  generateName: 'GenerateName is a prefix from which the server generates a unique name if no name is given.',
  generation: 'Generation increases with each change of the desired state. Set by the server.',
  labels: 'Labels are short key-value pairs used to organize and select objects.',
  managedFields: 'ManagedFields records which field manager owns which fields. Maintained by the server.',
  name: 'Name is unique among the objects of its kind in its namespace, and cannot be changed.',
  namespace:
    'Namespace is the scope in which the name is unique; empty for cluster-scoped objects. It cannot be changed.',
  ownerReferences:
    'OwnerReferences list the owners of this object. It is garbage collected once all of them are deleted.',
  resourceVersion: 'ResourceVersion changes whenever the object changes. Compare resource versions only for equality.',
  selfLink: 'SelfLink is no longer set.',
  uid: 'UID is unique in time and space. Set by the server.',
};
