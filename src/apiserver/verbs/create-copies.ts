/**
 * Creates many objects that differ only in their generated names and UIDs, such as the pods of a ReplicaSet. A
 * prototype takes the normal create path. If admission would treat all copies alike, they reuse its result and
 * encoding. Otherwise, and in cases such as custom resources, Services and dry runs, each copy takes the normal path.
 */
import type { ResourceDefinition } from '../../api/definition.ts';
import { isReason } from '../../api/status.ts';
import { encodeForStorage } from '../../api/storage-codec.ts';
import type { KubernetesObject, TypedObject } from '../../api/types.ts';
import { createEach } from '../../client/create-each.ts';
import type { KeyValue } from '../../store/types.ts';
import type { AdmissionRequest } from '../admission/types.ts';
import type { WriteRequestOptions } from '../body.ts';
import type { ApiCore } from '../core.ts';
import { decodeObject } from '../decode-object.ts';
import { checkFieldManager } from '../managed-fields.ts';
import { metaOf } from '../object-meta.ts';
import { decodeFresh, type ObjectRecord } from '../object-record.ts';
import { authorize, resolve, type Target } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { writeInTurns } from '../write-turn.ts';
import { createObject, insert, nameIt, prepareNew, usableNamespace } from './create.ts';
import { insertPrepared } from './insert-prepared.ts';

/** Each copy succeeds or fails independently. */
export async function createCopies(
  core: ApiCore,
  context: RequestContext,
  target: Target,
  object: TypedObject,
  count: number,
  options: WriteRequestOptions = {},
): Promise<PromiseSettledResult<ObjectRecord>[]> {
  const createOne = () => createObject(core, context, target, { object }, options);
  if (count <= 0) return [];
  const definition = resolve(core, target, 'create');
  const isPlain = !definition.custom && !definition.stored && !hasAllocator(core, definition);
  if (count === 1 || !isPlain || !target.namespace || options.dryRun) return createEach(createOne, count);

  let first: Copyable;
  try {
    await authorize(core, context, target, 'create');
    checkFieldManager('CreateOptions', options.fieldManager);
    const prototype = decodeObject(core, definition, { object }, context);
    const isGenerated = nameIt(core, prototype);
    const request = await prepareNew(core, context, definition, target, prototype, options);
    const stencil = isGenerated && core.admission.treatsAlike(request) ? stencilOf(prototype) : undefined;
    if (!stencil) {
      let next = () =>
        insert(core, context, request, prototype).catch((error: unknown) => {
          if (isGenerated && isReason(error, 'AlreadyExists')) return createOne();
          throw error;
        });
      const create = () => {
        const now = next;
        next = createOne;
        return now();
      };
      return createEach(create, count);
    }
    first = { request, stencil, inside: await usableNamespace(core, context, definition, target.namespace, '') };
  } catch (error) {
    // An error in the prototype applies to every copy.
    return Array.from({ length: count }, () => ({ status: 'rejected', reason: error }) as const);
  }
  const copy = async () => (await insertCopy(core, context, first)) ?? createOne();
  return writeInTurns(context, definition, Array.from({ length: count }), copy);
}

function hasAllocator(core: ApiCore, { group, resource }: ResourceDefinition): boolean {
  return core.allocators.has(`${resource}.${group}`);
}

interface Copyable {
  readonly request: AdmissionRequest;
  readonly inside: KeyValue;
  readonly stencil: Stencil;
}

interface Stencil {
  readonly object: KubernetesObject;
  /** The stored bytes, split where the name and the uid are inserted. */
  readonly parts: readonly [Uint8Array, Uint8Array, Uint8Array];
}

/**
 * Encodes the prototype as a template for the copies. Returns undefined unless its name and uid each appear exactly
 * once in the encoded object, in that order.
 */
function stencilOf(prototype: KubernetesObject): Stencil | undefined {
  const text = Buffer.from(encodeForStorage(prototype)).toString();
  const { name = '', uid = '' } = prototype.metadata ?? {};
  const parts = text.split(`"name":"${name}"`);
  const [before, rest = ''] = parts;
  const [between, after] = rest.split(`"uid":"${uid}"`);
  if (parts.length !== 2 || before === undefined || between === undefined || after === undefined) return undefined;
  if ([before, between, after].some((part) => part.includes(name) || part.includes(uid))) return undefined;
  const bytes = (part: string) => Buffer.from(part);
  return {
    object: decodeFresh({ value: bytes(text), revision: 0 }),
    parts: [bytes(`${before}"name":"`), bytes(`"${between}"uid":"`), bytes(`"${after}`)],
  };
}

/**
 * Writes one copy with a new name and uid. Returns undefined if the name is taken, or the namespace was deleted or
 * recreated.
 */
function insertCopy(
  core: ApiCore,
  context: RequestContext,
  { request, stencil, inside }: Copyable,
): Promise<ObjectRecord | undefined> {
  const { definition, namespace } = request;
  const copy: KubernetesObject = { ...stencil.object, metadata: { ...stencil.object.metadata } };
  const meta = metaOf(copy);
  delete meta.name;
  nameIt(core, copy);
  meta.uid = core.newUid();
  const { name = '', uid } = meta;
  const [before, between, after] = stencil.parts;
  const value = Buffer.concat([before, Buffer.from(name), between, Buffer.from(uid), after]);
  return insertPrepared(core, context, { definition, namespace, name, inside, value, object: copy });
}
