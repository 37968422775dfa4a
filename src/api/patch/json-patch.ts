/** JSON patch (RFC 6902), with size limits for untrusted input. */
import { isDeepStrictEqual } from 'node:util';
import { ApiError } from '../status.ts';
import { isRecord } from './merge-patch.ts';

export const maxJsonPatchOperations = 10_000;
/**
 * The total size that `copy` operations may add. Without a limit, a few dozen copies that each double the object would
 * exhaust memory.
 */
export const maxCopiedBytes = 3 * 1024 * 1024;

const doesNotApply = 'the server rejected our request due to an error in our request';

const operations: ReadonlySet<unknown> = new Set(['add', 'remove', 'replace', 'move', 'copy', 'test']);

export interface JsonPatchOperation {
  readonly op: 'add' | 'remove' | 'replace' | 'move' | 'copy' | 'test';
  readonly path: string;
  readonly from?: string;
  readonly value?: unknown;
}

/**
 * Returns a copy of `target` with all operations applied, or throws. As in Kubernetes, a negative index counts from the
 * end, and a missing object member tests equal to null.
 *
 * @throws ApiError Invalid if an operation is unknown or does not apply, BadRequest if the patch is otherwise
 * malformed, RequestEntityTooLarge beyond the limits.
 */
export function applyJsonPatch(target: unknown, patch: unknown): unknown {
  const checked = checkOperations(patch);
  const result = structuredClone(target);
  let copiedBytes = 0;
  checked.forEach((operation, index) => {
    try {
      if (operation.op === 'copy') {
        const source = sourceOf(find(result, operation.from!));
        copiedBytes += JSON.stringify(source)?.length ?? 0;
        if (copiedBytes > maxCopiedBytes) {
          throw new ApiError(
            'RequestEntityTooLarge',
            `the copy operations of a JSON patch may add at most ${maxCopiedBytes} bytes`,
          );
        }
      }
      applyOperation(result, operation);
    } catch (error) {
      if (error instanceof Misfit) throw doesNotFit(index, operation, error);
      throw error;
    }
  });
  return result;
}

/** Thrown when an operation does not apply to the document. */
class Misfit extends Error {}
class OtherValue extends Misfit {}

/**
 * Thrown when a `test` operation finds a different value. Callers may expect this, because `test` serves as a
 * precondition.
 */
export class FailedTest extends ApiError {}

type Container = unknown[] | Record<string, unknown>;

/** A position in an object or array, which may be unoccupied. */
interface Place {
  readonly container: Container;
  readonly key: string;
}

function applyOperation(root: unknown, { op, path, from, value }: JsonPatchOperation): void {
  switch (op) {
    case 'add':
      insert(find(root, path), structuredClone(value));
      return;
    case 'remove':
      take(find(root, path));
      return;
    case 'replace': {
      const place = find(root, path);
      if (Array.isArray(place.container)) read(place);
      put(place, structuredClone(value));
      return;
    }
    case 'move': {
      const moved = take(find(root, from!));
      insert(find(root, path), moved);
      return;
    }
    case 'copy':
      insert(find(root, path), structuredClone(sourceOf(find(root, from!))));
      return;
    case 'test': {
      const found = peek(find(root, path)) ?? null;
      if (!isDeepStrictEqual(found, value)) throw new OtherValue('the value at that path is different');
      return;
    }
  }
}

function find(root: unknown, pointer: string): Place {
  const keys = pointer.slice(1).split('/').map(unescaped);
  const key = keys.pop()!;
  let at = root;
  for (const step of keys) at = isContainer(at) ? peek({ container: at, key: step }) : undefined;
  if (!isContainer(at))
    throw new Misfit(`${pointer.slice(0, pointer.lastIndexOf('/'))} does not exist or is not an object or array`);
  return { container: at, key };
}

function unescaped(part: string): string {
  return part.replaceAll('~1', '/').replaceAll('~0', '~');
}

function isContainer(value: unknown): value is Container {
  return typeof value === 'object' && value !== null;
}

/**
 * Returns the value at the position, or undefined for a missing object member. Throws `Misfit` for an invalid array
 * index.
 */
function peek({ container, key }: Place): unknown {
  if (Array.isArray(container)) return container[indexOf(container, key, container.length - 1)];
  return Object.hasOwn(container, key) ? container[key] : undefined;
}

function read(place: Place): unknown {
  const value = peek(place);
  if (value === undefined) throw new Misfit(`the key ${JSON.stringify(place.key)} does not exist`);
  return value;
}

/** As in Kubernetes, a missing object member is copied as null. */
function sourceOf(place: Place): unknown {
  return Array.isArray(place.container) ? read(place) : (peek(place) ?? null);
}

function insert(place: Place, value: unknown): void {
  const { container, key } = place;
  if (!Array.isArray(container)) put(place, value);
  else if (key === '-') container.push(value);
  else container.splice(indexOf(container, key, container.length), 0, value);
}

function put({ container, key }: Place, value: unknown): void {
  if (Array.isArray(container)) container[indexOf(container, key, container.length - 1)] = value;
  // defineProperty makes `__proto__` an ordinary key, which an assignment would not.
  else Object.defineProperty(container, key, { value, enumerable: true, configurable: true, writable: true });
}

function take(place: Place): unknown {
  const { container, key } = place;
  const value = read(place);
  if (Array.isArray(container)) container.splice(indexOf(container, key, container.length - 1), 1);
  else delete container[key];
  return value;
}

/** `last` is the highest valid index. Negative indexes count back from it, with -1 meaning `last`. */
function indexOf(container: readonly unknown[], key: string, last: number): number {
  if (!/^[+-]?[0-9]+$/.test(key)) throw new Misfit(`${JSON.stringify(key)} is not an array index`);
  const index = Number(key);
  if (index > last || index < -(last + 1)) {
    throw new Misfit(`index ${key} is out of range for an array of length ${container.length}`);
  }
  return index < 0 ? index + last + 1 : index;
}

function checkOperations(patch: unknown): JsonPatchOperation[] {
  if (!Array.isArray(patch)) throw new ApiError('BadRequest', 'a JSON patch must be an array of operations');
  if (patch.length > maxJsonPatchOperations) {
    const message = `The allowed maximum operations in a JSON patch is ${maxJsonPatchOperations}, got ${patch.length}`;
    throw new ApiError('RequestEntityTooLarge', message);
  }
  patch.forEach((operation: unknown, index) => {
    if (!isRecord(operation) || !operations.has(operation.op)) {
      // Kubernetes detects an unknown op only when applying the patch, so the error is Invalid rather than BadRequest.
      throw new ApiError(
        'Invalid',
        `${doesNotApply}: JSON patch operation ${index}: "op" must be one of ${[...operations].join(', ')}`,
      );
    }
    const { op, path, from } = operation;
    if (!isPointer(path))
      throw new ApiError(
        'BadRequest',
        `JSON patch operation ${index}: "path" must be a JSON pointer that starts with "/"`,
      );
    if ((op === 'move' || op === 'copy') && !isPointer(from)) {
      throw new ApiError(
        'BadRequest',
        `JSON patch operation ${index}: "from" must be a JSON pointer that starts with "/"`,
      );
    }
    if ((op === 'add' || op === 'replace' || op === 'test') && operation.value === undefined) {
      throw new ApiError('BadRequest', `JSON patch operation ${index}: "value" is missing`);
    }
  });
  return patch as JsonPatchOperation[];
}

/** Rejects the empty pointer, because a patch may not replace the whole object. */
function isPointer(value: unknown): value is string {
  return typeof value === 'string' && value.startsWith('/');
}

function doesNotFit(index: number, operation: JsonPatchOperation, misfit: Misfit): ApiError {
  const message = `${doesNotApply}: JSON patch operation ${index} (${operation.op} ${operation.path}): ${misfit.message}`;
  return misfit instanceof OtherValue ? new FailedTest('Invalid', message) : new ApiError('Invalid', message);
}
