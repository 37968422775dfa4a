/**
 * Builds the file descriptors for reflection. They describe the same messages and services as the published `.proto`
 * files.
 */
import { create } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  DescriptorProtoSchema,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt';
import { type ContractField, type ContractFile, type ContractMessage, camelCase, inputOf } from './contract.ts';
import { type Method, requests } from './methods.ts';

const scalars: Readonly<Record<string, Type>> = {
  string: Type.STRING,
  bytes: Type.BYTES,
  bool: Type.BOOL,
  int32: Type.INT32,
  int64: Type.INT64,
  double: Type.DOUBLE,
};

export function descriptorOf({ package: name, path, imports, calls, messages }: ContractFile): FileDescriptorProto {
  const [service] = calls;
  return create(FileDescriptorProtoSchema, {
    name: path,
    package: name,
    dependency: [...imports],
    messageType: messages.map((message) => messageOf(`.${name}.${message.name}`, message)),
    service: service ? [{ name: service.service.split('.').at(-1)!, method: calls.map(callOf) }] : [],
    syntax: 'proto3',
  });
}

function callOf(call: Method) {
  return {
    name: call.name,
    inputType: `.${inputOf(call)}`,
    outputType: `.${call.response}`,
    ...(call.takesMany && { clientStreaming: true }),
    ...(call.streams && { serverStreaming: true }),
  };
}

function messageOf(fullName: string, { name, fields }: ContractMessage): DescriptorProto {
  const optional = fields.filter(({ label }) => label === 'optional');
  return create(DescriptorProtoSchema, {
    name,
    field: fields.map((field) => ({
      ...typeOf(fullName, field),
      name: field.name,
      number: field.number,
      label: field.label === 'repeated' || field.label === 'map' ? Label.REPEATED : Label.OPTIONAL,
      jsonName: field.jsonName ?? camelCase(field.name),
      // Each proto3 optional field is the only member of a synthetic oneof.
      ...(field.label === 'optional' && { oneofIndex: optional.indexOf(field), proto3Optional: true }),
    })),
    nestedType: fields.filter(({ label }) => label === 'map').map(entryOf),
    oneofDecl: optional.map((field) => ({ name: `_${field.name}` })),
  });
}

function typeOf(fullName: string, field: ContractField): { type: Type; typeName?: string } {
  if (field.label === 'map') return { type: Type.MESSAGE, typeName: `${fullName}.${entryName(field)}` };
  const scalar = scalars[field.type];
  if (scalar) return { type: scalar };
  // ChangeType is the only enum.
  const type = field.type === `${requests}.ChangeType` ? Type.ENUM : Type.MESSAGE;
  return { type, typeName: `.${field.type}` };
}

/** Returns the synthetic message for the entries of a map field. */
function entryOf(field: ContractField) {
  const entry = { label: Label.OPTIONAL };
  return {
    name: entryName(field),
    field: [
      { ...entry, name: 'key', number: 1, type: Type.STRING, jsonName: 'key' },
      { ...entry, ...typeOf('', { ...field, label: undefined }), name: 'value', number: 2, jsonName: 'value' },
    ],
    options: { mapEntry: true },
  };
}

function entryName({ name }: ContractField): string {
  const camel = camelCase(name);
  return `${camel[0]!.toUpperCase()}${camel.slice(1)}Entry`;
}
