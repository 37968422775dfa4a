/**
 * Describes the typed gRPC API as data, derived from the kind tables: each kind's messages in Kubernetes' wire format,
 * and one service per group version. Reflection serves it, and tools/kinds/generate-grpc.ts generates
 * `proto/trimast/api` from it.
 */
import { findMessage, type MessageField } from '../../api/codec/protobuf/messages.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { messageOf, packageOf } from '../../api/grpc-names.ts';
import { builtInSchemas } from '../../api/schema/schema.ts';
import { type Method, methodsOf, requests } from './methods.ts';

export interface ContractField {
  readonly number: number;
  readonly name: string;
  /** The name of a scalar type, or the full name of a message. */
  readonly type: string;
  /** `map` has string keys. `optional` distinguishes a zero value from absence. */
  readonly label?: 'repeated' | 'optional' | 'map' | undefined;
  /** Set only if it differs from protobuf's default JSON name. */
  readonly jsonName?: string | undefined;
  readonly says?: string | undefined;
}

export interface ContractMessage {
  /** The name without the package. */
  readonly name: string;
  readonly fields: readonly ContractField[];
  readonly says?: string | undefined;
}

export interface ContractFile {
  readonly package: string;
  /** The import path. */
  readonly path: string;
  readonly imports: readonly string[];
  /** The methods of the file's only service. Empty if the file has only messages. */
  readonly calls: readonly Method[];
  readonly messages: readonly ContractMessage[];
}

const meta = 'trimast.api.meta.v1';
const extensions = 'trimast.api.apiextensions.v1';

/** Types with a custom JSON representation. */
const special: Readonly<Record<string, string>> = {
  quantity: `${meta}.Quantity`,
  intOrString: `${meta}.IntOrString`,
  time: `${meta}.Time`,
  microTime: `${meta}.Time`,
  json: `${meta}.Json`,
  'list:string': `${meta}.StringList`,
  schemaOrArray: `${extensions}.JSONSchemaPropsOrArray`,
  schemaOrBool: `${extensions}.JSONSchemaPropsOrBool`,
  schemaOrStrings: `${extensions}.JSONSchemaPropsOrStringArray`,
};

const schemaProps = { number: 1, name: 'schema', type: `${extensions}.JSONSchemaProps` };

/** The messages for the types with a custom JSON representation, by package. */
const specialMessages: Readonly<Record<string, readonly ContractMessage[]>> = {
  [meta]: [
    {
      name: 'Quantity',
      says: 'An amount as Kubernetes writes it, such as "500m" or "1Gi".',
      fields: [{ number: 1, name: 'string', type: 'string' }],
    },
    {
      name: 'IntOrString',
      says: 'A number, or a text such as "25%" or the name of a port.',
      fields: [
        {
          number: 1,
          name: 'type',
          type: 'int64',
          says: '0 selects `int_val`, 1 `str_val`. Requests may omit it if they set only one.',
        },
        { number: 2, name: 'int_val', type: 'int32' },
        { number: 3, name: 'str_val', type: 'string' },
      ],
    },
    {
      name: 'Time',
      says: 'Since 1970, UTC.',
      fields: [
        { number: 1, name: 'seconds', type: 'int64' },
        { number: 2, name: 'nanos', type: 'int32' },
      ],
    },
    { name: 'Json', says: 'Any JSON.', fields: [{ number: 1, name: 'raw', type: 'bytes' }] },
    { name: 'StringList', fields: [{ number: 1, name: 'items', type: 'string', label: 'repeated' }] },
  ],
  [extensions]: [
    {
      name: 'JSONSchemaPropsOrArray',
      fields: [schemaProps, { ...schemaProps, number: 2, name: 'json_schemas', label: 'repeated' }],
    },
    {
      name: 'JSONSchemaPropsOrBool',
      fields: [
        { number: 1, name: 'allows', type: 'bool' },
        { ...schemaProps, number: 2 },
      ],
    },
    {
      name: 'JSONSchemaPropsOrStringArray',
      fields: [schemaProps, { number: 2, name: 'property', type: 'string', label: 'repeated' }],
    },
  ],
};

/** Returns one file per package. */
export function contractFiles(definitions: readonly ResourceDefinition[]): ContractFile[] {
  const methods = definitions.flatMap(methodsOf);
  return [...messagesByPackage(methods)].map(([name, messages]) => fileOf(name, [...messages].sort(), methods));
}

/** Returns the schema names of all messages that the methods need, by package. */
function messagesByPackage(methods: readonly Method[]): Map<string, Set<string>> {
  const packages = new Map<string, Set<string>>();
  const visit = (definition: string) => {
    const name = packageOf(definition);
    const known = packages.get(name) ?? new Set();
    packages.set(name, known.add(definition));
    for (const { type } of findMessage(definition)!.values())
      if (findMessage(type) && !packages.get(packageOf(type))?.has(type)) visit(type);
  };
  for (const { definition, sends } of methods)
    for (const one of [definition.schema, `${definition.schema}List`, sends]) if (one && findMessage(one)) visit(one);
  return packages;
}

function fileOf(name: string, definitions: readonly string[], methods: readonly Method[]): ContractFile {
  const calls = methods.filter(({ service }) => service.startsWith(`${name}.`));
  const watched = [...new Set(calls.map(({ definition }) => definition))].filter(({ verbs }) =>
    verbs.includes('watch'),
  );
  const messages = [
    ...definitions.map(objectMessage),
    ...watched.map(({ schema }) => changeMessage(schema)),
    ...(specialMessages[name] ?? []),
  ];
  const types = [
    ...calls.flatMap((call) => [inputOf(call), call.response]),
    ...messages.flatMap(({ fields }) => fields.map(({ type }) => type)),
  ];
  const used = new Set(types.filter((type) => type.includes('.')).map((type) => type.slice(0, type.lastIndexOf('.'))));
  used.delete(name);
  return { package: name, path: pathOf(name), imports: [...used].sort().map(pathOf), calls, messages };
}

/** Returns the full name of a method's request message. */
export function inputOf({ sends, request }: Method): string {
  return sends ? messageOf(sends) : `${requests}.${request}`;
}

function pathOf(name: string): string {
  if (name === requests) return 'trimast/call/v1/call.proto';
  return `${name.replaceAll('.', '/')}/${name.split('.')[2]}.proto`;
}

function changeMessage(schema: string): ContractMessage {
  const name = messageOf(schema);
  return {
    name: `${shortName(name)}Change`,
    fields: [
      { number: 1, name: 'type', type: `${requests}.ChangeType` },
      { number: 2, name: 'object', type: name },
    ],
  };
}

function objectMessage(definition: string): ContractMessage {
  const fields = [...findMessage(definition)!].map(([number, field]) => fieldOf(definition, number, field));
  return { name: shortName(messageOf(definition)), fields };
}

function fieldOf(definition: string, number: number, field: MessageField): ContractField {
  const jsonName = field.jsonName || lowerFirst(shortName(field.type));
  const name = snakeCase(jsonName);
  const type = typeOf(definition, field);
  const canBeAbsent = field.pointer && !type.includes('.');
  const label = field.map ? 'map' : field.repeated ? 'repeated' : canBeAbsent ? 'optional' : undefined;
  return { number, name, type, label, jsonName: camelCase(name) === jsonName ? undefined : jsonName };
}

function typeOf(definition: string, { jsonName, type }: MessageField): string {
  if (findMessage(type)) return messageOf(type);
  if (type !== 'int') return special[type] ?? type;
  const property = builtInSchemas().definitions.get(definition)?.properties?.[jsonName] as Property | undefined;
  return (property?.format ?? property?.items?.format) === 'int32' ? 'int32' : 'int64';
}

interface Property {
  readonly format?: string;
  readonly items?: Property;
}

const shortName = (name: string) => name.slice(name.lastIndexOf('.') + 1);
const lowerFirst = (text: string) => text[0]!.toLowerCase() + text.slice(1);

/** Converts to snake case, such as `podIPs` to `pod_ips` and `nonResourceURLs` to `non_resource_urls`. */
function snakeCase(text: string): string {
  return text
    .replace(/\W+/g, '_')
    .replace(/^_/, '')
    .replace(/([A-Z]{2,})s\b/g, (_, letters: string) => `${letters[0]}${letters.slice(1).toLowerCase()}s`)
    .replace(/([A-Z]+)([A-Z][a-z])/g, '$1_$2')
    .replace(/([a-z\d])([A-Z])/g, '$1_$2')
    .toLowerCase();
}

/** Converts a field name to protobuf's default JSON name. */
export const camelCase = (text: string): string => text.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
