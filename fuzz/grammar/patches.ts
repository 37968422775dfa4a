/** Generates patches of every type for an object, which need not exist on the server. */
import type { Prng } from '../../src/lib/prng.ts';
import { type Json, managedFields, mutate } from './objects.ts';
import { anyJson, anyString, numbers } from './values.ts';

export interface AnyPatch {
  readonly contentType: string;
  readonly body: unknown;
}

export const patchTypes = {
  json: 'application/json-patch+json',
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  apply: 'application/apply-patch+yaml',
} as const;

export function anyPatch(prng: Prng, object: Json): AnyPatch {
  const type = prng.pick(Object.keys(patchTypes) as (keyof typeof patchTypes)[]);
  const contentType = prng.chance(0.03) ? prng.pick(Object.values(patchTypes)) : patchTypes[type];
  if (prng.chance(0.03)) return { contentType, body: anyJson(prng) };
  switch (type) {
    case 'json':
      return { contentType, body: Array.from({ length: prng.integer(0, 4) }, () => operation(prng, object)) };
    case 'merge':
      return { contentType, body: mergeOf(prng, object, 0) };
    case 'strategic': {
      const body = mergeOf(prng, object, 0);
      if (prng.chance(0.6)) directives(prng, body);
      return { contentType, body };
    }
    default:
      return { contentType, body: applied(prng, object) };
  }
}

function operation(prng: Prng, object: Json): unknown {
  const op = prng.pick(['add', 'remove', 'replace', 'move', 'copy', 'test', 'add', 'replace', 'x']);
  const result: Json = { op, path: pointer(prng, object) };
  if (prng.chance(op === 'remove' ? 0.1 : 0.9)) result.value = prng.chance(0.3) ? { ...object } : anyJson(prng);
  if (op === 'move' || op === 'copy' || prng.chance(0.02)) result.from = pointer(prng, object);
  if (prng.chance(0.02)) delete result.path;
  return result;
}

function pointer(prng: Prng, object: Json): unknown {
  if (prng.chance(0.04))
    return prng.pick<unknown>(['', '/', 'x', '//', '/~', '/~2', '/-', '/metadata/__proto__/x', 5, null]);
  let path = '';
  let at: unknown = object;
  for (let depth = 0; depth < 8 && typeof at === 'object' && at !== null; depth++) {
    const keys = Object.keys(at);
    if (keys.length === 0 || prng.chance(0.15)) break;
    const key = prng.pick(keys);
    path += `/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    at = (at as Json)[key];
  }
  if (prng.chance(0.25))
    path += `/${prng.pick(['-', '0', '1', '-1', '99999999999', 'new', 'a~1b', '01', '1e1', '__proto__'])}`;
  return path;
}

/** Returns a random subset of the object's fields, with some values changed, set to null or given another type. */
function mergeOf(prng: Prng, object: Json, depth: number): Json {
  const result: Json = {};
  for (const [key, value] of Object.entries(object)) {
    if (!prng.chance(depth === 0 ? 0.5 : 0.4)) continue;
    if (prng.chance(0.08)) result[key] = null;
    else if (prng.chance(0.05)) result[key] = anyJson(prng);
    else if (Array.isArray(value)) {
      result[key] = value.map((item) =>
        typeof item === 'object' && item !== null
          ? { ...(item as Json), ...(prng.chance(0.3) && mergeOf(prng, item as Json, depth + 1)) }
          : item,
      );
    } else if (typeof value === 'object' && value !== null) result[key] = mergeOf(prng, value as Json, depth + 1);
    else result[key] = prng.chance(0.6) ? value : prng.chance(0.5) ? anyString(prng) : prng.pick(numbers);
  }
  return result;
}

function directives(prng: Prng, root: Json): void {
  const places: (Json | unknown[])[] = [];
  const visit = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    places.push(value as Json);
    for (const inner of Object.values(value)) visit(inner);
  };
  visit(root);
  for (let i = prng.integer(1, 3); i > 0; i--) {
    const place = prng.pick(places);
    const field = prng.pick([...Object.keys(place), 'containers', 'finalizers', 'ports', 'x']);
    const directive = prng.pick<readonly [string, unknown]>([
      ['$patch', prng.pick<unknown>(['replace', 'delete', 'merge', 'x', null, 5])],
      ['$retainKeys', prng.pick<unknown>([Object.keys(place), [], ['x'], 'x', [5], null])],
      [`$deleteFromPrimitiveList/${field}`, prng.pick<unknown>([['a'], [], [5], 'x', [{}], null])],
      [
        `$setElementOrder/${field}`,
        prng.pick<unknown>([[{ name: 'a' }], ['a'], [], [5], 'x', [{}], null, [{ name: 5 }]]),
      ],
    ]);
    if (Array.isArray(place)) place.push({ [directive[0]]: directive[1] });
    else place[directive[0]] = directive[1];
  }
}

function applied(prng: Prng, object: Json): Json {
  const body = structuredClone(object);
  if (typeof body.metadata === 'object' && body.metadata !== null) {
    const metadata = body.metadata as Json;
    if (!prng.chance(0.1)) delete metadata.managedFields;
    else metadata.managedFields = managedFields(prng);
    delete metadata.uid;
    if (!prng.chance(0.1)) delete metadata.resourceVersion;
  }
  delete body.status;
  for (let i = prng.integer(0, 3); i > 0; i--) mutate(prng, body);
  return body;
}
