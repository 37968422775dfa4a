/**
 * Implements the `zero-fields` header of an apply. Protobuf does not transmit false, 0 or "" for a field that is not
 * `optional`, and making fields optional would break generated code, so the caller names such fields instead. Pure.
 */
import { findMessage, type MessageField } from '../../api/codec/protobuf/messages.ts';
import { isRecord } from '../../api/patch/merge-patch.ts';
import { ApiError } from '../../api/status.ts';

type JsonObject = Record<string, unknown>;

const zeroValues: Readonly<Record<string, unknown>> = { bool: false, int: 0, double: 0, string: '', bytes: '' };

/**
 * Sets each field of `paths` that `object` lacks to its zero value.
 * @param paths comma-separated, with protobuf or JSON names: `spec.paused,spec.template.spec.containers[0].tty`.
 * @throws ApiError BadRequest for a path that names no scalar field
 */
export function setZeroFields(definition: string, object: JsonObject, paths: string): void {
  for (const path of paths.split(',')) setZero(definition, object, path.trim());
}

function setZero(definition: string, object: JsonObject, path: string): void {
  const invalid = (problem: string) => new ApiError('BadRequest', `zero-fields: ${JSON.stringify(path)}: ${problem}`);
  const segments = path.split('.');
  let message = definition;
  let parent = object;
  for (const [position, segment] of segments.entries()) {
    const [, name = '', index] = /^(\w+)(?:\[(\d+)\])?$/.exec(segment) ?? [];
    const field = findField(message, name);
    if (!field) throw invalid(`unknown field ${JSON.stringify(segment)}`);
    if (position === segments.length - 1) {
      if (field.map || field.repeated || index !== undefined || !Object.hasOwn(zeroValues, field.type))
        throw invalid('the field is not a boolean, number or string');
      parent[field.jsonName] ??= zeroValues[field.type];
      return;
    }
    if (field.map || field.repeated !== (index !== undefined))
      throw invalid(`${name} is ${field.map ? 'a map' : field.repeated ? 'a list: add an index' : 'not a list'}`);
    if (!field.repeated) parent[field.jsonName] ??= {};
    const value = parent[field.jsonName];
    const child = field.repeated ? (value as unknown[] | undefined)?.[Number(index)] : value;
    if (!isRecord(child)) throw invalid(`the object does not contain ${segment}`);
    message = field.type;
    parent = child;
  }
}

/**
 * Finds a field by its protobuf or JSON name. Fields of embedded structures count as the parent's own, as they do in
 * JSON.
 */
function findField(message: string, name: string): MessageField | undefined {
  const normal = (text: string) => text.replaceAll('_', '').toLowerCase();
  for (const field of findMessage(message)?.values() ?? []) {
    const found = field.inline ? findField(field.type, name) : normal(field.jsonName) === normal(name) && field;
    if (found) return found;
  }
  return undefined;
}
