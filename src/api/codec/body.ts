/**
 * Parses request bodies according to their Content-Type, and decodes the result into an object of the expected kind.
 */
import { decodeText } from '../../lib/config/decode-text.ts';
import type { ResourceDefinition } from '../definition.ts';
import { fieldInvalid, invalid } from '../meta/field-error.ts';
import { type Decoded, DecodeError, decodeBySchema } from '../schema/decode.ts';
import { builtInSchemas, type SchemaSet } from '../schema/schema.ts';
import { ApiError } from '../status.ts';
import { apiVersionOf, type GroupVersionKind, type KubernetesObject } from '../types.ts';
import { findDuplicateJsonFields } from './json-duplicates.ts';
import { acceptedMediaTypes, bodyFormat } from './media-type.ts';
import { decodeProtobuf, ProtobufError } from './protobuf/decode.ts';
import { parseYaml, unmarshalErrors } from './yaml.ts';

/** The values of the query parameter `fieldValidation`. The default is Warn. */
export type FieldValidation = 'Ignore' | 'Warn' | 'Strict';

export interface ParsedBody {
  readonly value: unknown;
  /** The paths of duplicate JSON keys. Empty unless `parseBody` was called with `findDuplicates`. */
  readonly duplicates: readonly string[];
  /** Duplicate YAML keys, as messages with line numbers. */
  readonly duplicateLines?: readonly string[] | undefined;
}

export interface DecodeOptions {
  readonly fieldValidation: FieldValidation;
  /** Receives the warnings of `Warn` mode, one call per field. */
  readonly warn?: ((message: string) => void) | undefined;
}

/** The parts of a resource definition that decoding needs. */
export type DecodedKind = Pick<ResourceDefinition, 'group' | 'version' | 'kind' | 'schema' | 'custom'>;

/** JSON and YAML bodies with deeper nesting are rejected, to bound recursion. */
const maxDepth = 200;

/** @throws ApiError UnsupportedMediaType or BadRequest. */
export function parseBody(bytes: Uint8Array, contentType: string | undefined, findDuplicates: boolean): ParsedBody {
  const format = bodyFormat(contentType);
  if (format === undefined) {
    throw new ApiError(
      'UnsupportedMediaType',
      `the body of the request was in an unknown format - accepted media types include: ${acceptedMediaTypes.join(', ')}`,
    );
  }
  if (format === 'protobuf') {
    try {
      return { value: decodeProtobuf(builtInSchemas(), bytes), duplicates: [] };
    } catch (error) {
      if (!(error instanceof ProtobufError)) throw error;
      throw new ApiError('BadRequest', `cannot decode the protobuf body: ${error.message}`, undefined, {
        cause: error,
      });
    }
  }
  if (format === 'yaml') {
    try {
      const parsed = parseYaml(decodeText(bytes));
      checkDepth(parsed.value);
      return { ...parsed, duplicates: [] };
    } catch (error) {
      if (error instanceof ApiError) throw error;
      throw new ApiError('BadRequest', `error converting YAML to JSON: ${(error as Error).message}`, undefined, {
        cause: error,
      });
    }
  }
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new ApiError(
      'BadRequest',
      `couldn't get version/kind; json parse error: ${(error as Error).message}`,
      undefined,
      { cause: error },
    );
  }
  checkDepth(value);
  return { value, duplicates: findDuplicates ? findDuplicateJsonFields(text) : [] };
}

/** Parses and decodes a body into an object of the given kind. @throws ApiError */
export function decodeBody(
  schemas: SchemaSet,
  definition: DecodedKind,
  bytes: Uint8Array,
  contentType: string | undefined,
  options: DecodeOptions,
): KubernetesObject {
  if (definition.custom && bodyFormat(contentType) === 'protobuf') {
    throw new ApiError(
      'UnsupportedMediaType',
      'the body of the request was in an unknown format - accepted media types include: application/json, application/yaml',
    );
  }
  const parsed = parseBody(bytes, contentType, options.fieldValidation !== 'Ignore');
  return decodeValue(schemas, definition, parsed, options);
}

/**
 * Decodes a parsed value into an object of the expected kind. A missing apiVersion or kind is filled in, and a
 * different one is rejected.
 *
 * @throws ApiError BadRequest for a wrong apiVersion or kind, wrong types, or, in strict mode, unknown or duplicate
 * fields. A custom resource with a wrong kind gives Invalid instead.
 */
export function decodeValue(
  schemas: SchemaSet,
  expected: DecodedKind,
  parsed: ParsedBody,
  options: DecodeOptions,
): KubernetesObject {
  const apiVersion = apiVersionOf(expected);
  const given = parsed.value as { apiVersion?: unknown; kind?: unknown } | null;
  const isObject = given !== null && typeof given === 'object' && !Array.isArray(given);
  if (isObject) {
    const givenVersion = given.apiVersion || apiVersion;
    const givenKind = given.kind || expected.kind;
    if (givenVersion !== apiVersion) {
      const message = `the API version in the data (${textOf(givenVersion)}) does not match the expected API version (${apiVersion})`;
      throw new ApiError('BadRequest', message);
    }
    if (givenKind !== expected.kind) {
      const kind = textOf(givenKind);
      if (expected.custom) {
        const { name } = (parsed.value as { metadata?: { name?: unknown } }).metadata ?? {};
        const shown = typeof name === 'string' ? name : '';
        throw invalid(expected, shown, [fieldInvalid('kind', kind, `must be ${expected.kind}`)]);
      }
      throw cannotBeHandled(kind, expected, `no kind "${kind}" is accepted here`);
    }
  }
  let decoded: Decoded;
  try {
    decoded = expected.custom
      ? expected.custom.decode(parsed.value)
      : decodeBySchema(schemas, expected.schema, parsed.value);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw cannotBeHandled(expected.kind, expected, error.message, error);
  }
  const { duplicateLines = [] } = parsed;
  const problems = strictProblems(parsed, decoded);
  if (options.fieldValidation === 'Strict' && problems.length + duplicateLines.length > 0) {
    if (duplicateLines.length > 0) problems.unshift(unmarshalErrors(duplicateLines));
    throw cannotBeHandled(expected.kind, expected, `strict decoding error: ${problems.join(', ')}`);
  }
  if (options.fieldValidation === 'Warn') {
    for (const problem of [...duplicateLines, ...problems]) options.warn?.(problem);
  }
  return { ...decoded.value, apiVersion, kind: expected.kind };
}

/** Formats a value for an error message. Avoids `String()`, which throws for values such as `{"toString": 1}`. */
function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** Returns one message per unknown field and per duplicate JSON key, such as `unknown field "spec.foo"`. */
export function strictProblems(parsed: ParsedBody, decoded: Decoded): string[] {
  return [
    ...decoded.unknownFields.map((path) => `unknown field ${JSON.stringify(path)}`),
    ...parsed.duplicates.map((path) => `duplicate field ${JSON.stringify(path)}`),
  ];
}

function cannotBeHandled(kind: string, expected: GroupVersionKind, why: string, cause?: unknown): ApiError {
  const message = `${kind} in version ${JSON.stringify(expected.version)} cannot be handled as a ${expected.kind}: ${why}`;
  return new ApiError('BadRequest', message, undefined, { cause });
}

function checkDepth(value: unknown): void {
  if (isDeeper(value, maxDepth)) {
    throw new ApiError('BadRequest', `the body is nested more than ${maxDepth} levels deep`);
  }
}

/**
 * Whether the value is nested more than `levels` deep. Keeps allocations low, because it runs on every JSON and YAML
 * body.
 */
function isDeeper(value: unknown, levels: number): boolean {
  if (levels < 0) return true;
  if (value === null || typeof value !== 'object') return false;
  if (Array.isArray(value)) return value.some((inner) => isDeeper(inner, levels - 1));
  const map = value as Record<string, unknown>;
  for (const key in map) {
    const inner = map[key];
    if (inner !== null && typeof inner === 'object' && isDeeper(inner, levels - 1)) return true;
  }
  return false;
}
