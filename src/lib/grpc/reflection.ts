/**
 * Implements gRPC server reflection (grpc.reflection.v1) from file descriptors, so that tools like grpcurl need no
 * proto files.
 */
import { type DescFile, toBinary } from '@bufbuild/protobuf';
import { type DescriptorProto, type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { grpcStatus } from '../lean-grpc/index.ts';

/** `message_request` of a ServerReflectionRequest. */
export type ReflectionQuestion =
  | { readonly case: 'listServices' | 'fileByFilename' | 'fileContainingSymbol'; readonly value: string }
  | { readonly case: 'allExtensionNumbersOfType'; readonly value: string }
  | { readonly case: 'fileContainingExtension'; readonly value: { readonly containingType: string } }
  | { readonly case: undefined; readonly value?: undefined };

/** `message_response` of a ServerReflectionResponse. */
export type ReflectionAnswer =
  | { case: 'listServicesResponse'; value: { service: { name: string }[] } }
  | { case: 'fileDescriptorResponse'; value: { fileDescriptorProto: Uint8Array[] } }
  | { case: 'allExtensionNumbersResponse'; value: { baseTypeName: string } }
  | { case: 'errorResponse'; value: { errorCode: number; errorMessage: string } };

export class ReflectionIndex {
  readonly #services: readonly string[];
  /** Keyed by import path. */
  readonly #files = new Map<string, FileDescriptorProto>();
  readonly #symbols = new Map<string, FileDescriptorProto>();

  /** `files` must include all their imports. `services` selects the services to list; the default is all. */
  constructor(files: Iterable<FileDescriptorProto>, services?: readonly string[]) {
    const found: string[] = [];
    for (const file of files) {
      const prefix = file.package === '' ? '' : `${file.package}.`;
      this.#files.set(file.name, file);
      for (const { name } of file.service) found.push(prefix + name);
      for (const { name } of [...file.service, ...file.enumType]) this.#symbols.set(prefix + name, file);
      for (const message of file.messageType) this.#addMessage(prefix, message, file);
    }
    this.#services = services ?? found;
  }

  answer(question: ReflectionQuestion): ReflectionAnswer {
    switch (question.case) {
      case 'listServices':
        return { case: 'listServicesResponse', value: { service: this.#services.map((name) => ({ name })) } };
      case 'fileByFilename':
        return this.#fileResponse(this.#files.get(question.value), `file "${question.value}"`);
      case 'fileContainingSymbol':
        return this.#fileResponse(this.#fileOf(question.value), `symbol "${question.value}"`);
      case 'allExtensionNumbersOfType': {
        const baseTypeName = question.value;
        if (!this.#fileOf(baseTypeName)) return failure(grpcStatus.notFound, `unknown type "${baseTypeName}"`);
        // proto3 messages have no extensions.
        return { case: 'allExtensionNumbersResponse', value: { baseTypeName } };
      }
      case 'fileContainingExtension':
        return failure(grpcStatus.notFound, `no extensions of "${question.value.containingType}" are defined`);
      case undefined:
        return failure(grpcStatus.invalidArgument, 'the request is empty: set one of the fields of message_request');
    }
  }

  /** Returns the file that defines a symbol. Methods, fields and enum values are found through their parent's name. */
  #fileOf(symbol: string): FileDescriptorProto | undefined {
    return this.#symbols.get(symbol) ?? this.#symbols.get(symbol.slice(0, Math.max(0, symbol.lastIndexOf('.'))));
  }

  /** Builds a response with the file and its transitive imports. */
  #fileResponse(file: FileDescriptorProto | undefined, what: string): ReflectionAnswer {
    if (!file) return failure(grpcStatus.notFound, `unknown ${what}`);
    const found = new Set<FileDescriptorProto>();
    const collect = (one: FileDescriptorProto | undefined) => {
      if (!one || found.has(one)) return;
      found.add(one);
      for (const name of one.dependency) collect(this.#files.get(name));
    };
    collect(file);
    const fileDescriptorProto = [...found].map((one) => toBinary(FileDescriptorProtoSchema, one));
    return { case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
  }

  #addMessage(prefix: string, message: DescriptorProto, file: FileDescriptorProto): void {
    const name = prefix + message.name;
    this.#symbols.set(name, file);
    for (const inner of message.enumType) this.#symbols.set(`${name}.${inner.name}`, file);
    for (const inner of message.nestedType) this.#addMessage(`${name}.`, inner, file);
  }
}

function failure(errorCode: number, errorMessage: string): ReflectionAnswer {
  return { case: 'errorResponse', value: { errorCode, errorMessage } };
}

/** Returns the descriptors of the generated files and their transitive imports. */
export function withImports(files: Iterable<DescFile>): FileDescriptorProto[] {
  const found = new Set<DescFile>();
  const collect = (file: DescFile) => {
    if (found.has(file)) return;
    found.add(file);
    for (const dependency of file.dependencies) collect(dependency);
  };
  for (const file of files) collect(file);
  // `proto.name` ends in `.proto`, so it matches the names used in imports.
  return [...found].map(({ proto }) => proto);
}
