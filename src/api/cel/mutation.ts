/**
 * The types that MutatingAdmissionPolicy expressions construct: an `Object{…}` whose nested types are named after their
 * field path (`Object.spec.template{…}`), or a list of `JSONPatch{…}`. Object fields are untyped here, because they are
 * known only once there is an object to mutate.
 */
import { BuiltStruct, celTypes, ListValue, MapValue, type Value } from '../../lib/cel/index.ts';

const { dynType, listOf, stringType, structType } = celTypes;

const objectName = 'Object';
const patchFields = { op: stringType, path: stringType, from: stringType, value: dynType };
const jsonPatchType = structType(
  'JSONPatch',
  new Map(Object.entries(patchFields).map(([jsonName, type]) => [jsonName, { type, jsonName }])),
);

/** The required result type of the expression, by patchType. */
export const mutationResults: ReadonlyMap<string, celTypes.CelType> = new Map<string, celTypes.CelType>([
  ['ApplyConfiguration', openType(objectName)],
  ['JSONPatch', listOf(jsonPatchType)],
]);

function openType(name: string): celTypes.StructType {
  return { ...structType(name, new Map()), open: true };
}

export function patchTypes(name: string): celTypes.StructType | undefined {
  if (name === jsonPatchType.name) return jsonPatchType;
  return name === objectName || name.startsWith(`${objectName}.`) ? openType(name) : undefined;
}

/** Returns an error, worded as in Kubernetes, for each object whose type name does not match its field path. */
export function misplacedTypes(value: Value): string[] {
  return value instanceof BuiltStruct ? misplacedBelow(value, value.type.name) : [];
}

/** List indexes and map keys are not part of the path. */
function misplacedBelow(value: Value, path: string): string[] {
  if (value instanceof ListValue) return [...value].flatMap((item) => misplacedBelow(item, path));
  if (!(value instanceof MapValue)) return [];
  if (!(value instanceof BuiltStruct)) {
    return [...value.keys()].flatMap((key) => misplacedBelow(value.get(key)!, path));
  }
  const { name } = value.type;
  const own = `unexpected type name "${name}", expected "${path}", which matches field name path from root Object type`;
  const below = [...value.fields].flatMap(([field, inner]) => misplacedBelow(inner, `${path}.${field}`));
  return name === path ? below : [own, ...below];
}
