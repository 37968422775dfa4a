/**
 * Converts custom resources between their stored and served forms. A read converts the object to the served version,
 * prunes unknown fields and applies defaults. A write converts it to the storage version. Built-in kinds pass through.
 */
import type { CustomKind } from '../../api/custom-resources/custom-kind.ts';
import type { ResourceDefinition } from '../../api/definition.ts';
import { encodeForStorage } from '../../api/storage-codec.ts';
import { apiVersionOf, type KubernetesObject } from '../../api/types.ts';
import { decodeFresh, type ObjectRecord } from '../object-record.ts';

/**
 * For each served version, maps stored bytes to served bytes. An entry lasts as long as something, usually the store,
 * references the stored bytes.
 */
const shownForms = new WeakMap<CustomKind, WeakMap<Uint8Array, Uint8Array>>();

function formsOf(custom: CustomKind): WeakMap<Uint8Array, Uint8Array> {
  let forms = shownForms.get(custom);
  if (!forms) {
    forms = new WeakMap();
    shownForms.set(custom, forms);
  }
  return forms;
}

/** @throws ApiError where a conversion fails */
export async function readable(definition: ResourceDefinition, record: ObjectRecord): Promise<ObjectRecord> {
  if (!definition.custom) return record;
  const [shown] = await readableAll(definition, [record]);
  return shown!;
}

/**
 * Converts all records with at most one webhook call.
 *
 * @throws ApiError
 */
export async function readableAll(
  definition: ResourceDefinition,
  records: readonly ObjectRecord[],
): Promise<readonly ObjectRecord[]> {
  const { custom } = definition;
  if (!custom) return records;
  const forms = formsOf(custom);
  const remember = (stored: Uint8Array, object: KubernetesObject) => {
    custom.normalize(object);
    const shown = encodeForStorage(object);
    forms.set(stored, Buffer.compare(shown, stored) === 0 ? stored : shown);
  };
  // A decoded object can take 20 times its stored size in memory, so only the objects that need a conversion are kept
  // decoded at the same time.
  const apiVersion = apiVersionOf(definition);
  const others = new Map<Uint8Array, KubernetesObject>();
  for (const record of records) {
    if (forms.has(record.value)) continue;
    const object = decodeFresh(record);
    if (object.apiVersion === apiVersion) remember(record.value, object);
    else others.set(record.value, object);
  }
  const converted = await convertTo(definition, [...others.values()]);
  for (const [index, stored] of [...others.keys()].entries()) remember(stored, converted[index]!);
  return records.map((record) => ({ ...record, value: forms.get(record.value)! }));
}

async function convertTo(
  definition: ResourceDefinition,
  objects: readonly KubernetesObject[],
): Promise<readonly KubernetesObject[]> {
  const apiVersion = apiVersionOf(definition);
  const others = objects.filter((object) => object.apiVersion !== apiVersion);
  if (others.length === 0) return objects;
  const { convert } = definition.custom!;
  if (!convert) {
    for (const object of others) object.apiVersion = apiVersion;
    return objects;
  }
  const converted = await convert(others, apiVersion);
  const byOriginal = new Map(others.map((object, index) => [object, converted[index]!]));
  return objects.map((object) => byOriginal.get(object) ?? object);
}

/**
 * Returns the bytes to store for an object in the version that `definition` serves.
 *
 * @throws ApiError if the conversion fails
 */
export async function storedBytes(definition: ResourceDefinition, object: KubernetesObject): Promise<Uint8Array> {
  const { custom } = definition;
  if (!custom || object.apiVersion === custom.storageVersion) return encodeForStorage(object);
  if (!custom.convert) return encodeForStorage({ ...object, apiVersion: custom.storageVersion });
  const [converted] = await custom.convert([object], custom.storageVersion);
  return encodeForStorage(converted!);
}
