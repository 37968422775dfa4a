/** Maintains `metadata.managedFields` when objects are written. The rules are in `src/api/managed-fields`. */
import type { ResourceDefinition } from '../api/definition.ts';
import type { ManagedFieldsEntry } from '../api/generated/types/meta-v1.ts';
import {
  beforeFirstApply,
  decodeManagers,
  emptyFields,
  encodeManagers,
  type FieldSet,
  type FieldType,
  fieldTypeOfDefinition,
  hasPath,
  isReset,
  type Manager,
  maxManagerNameLength,
  sameValue,
  setOfPath,
  trackUpdate,
  union,
  type Versions,
  type Writer,
} from '../api/managed-fields/index.ts';
import { fieldInvalid, fieldTooLong, invalid } from '../api/meta/field-error.ts';
import { apiVersionOf, type KubernetesObject } from '../api/types.ts';
import type { WriteRequestOptions } from './body.ts';
import type { ApiCore } from './core.ts';
import { timestamp } from './object-meta.ts';
import { fromStored, toStored } from './served-form.ts';

type ManagedFields = readonly ManagedFieldsEntry[] | undefined;

/** Returns the field type of a built-in or custom kind. */
export function fieldTypeFor(
  core: Pick<ApiCore, 'schemas'>,
  { schema, custom }: Pick<ResourceDefinition, 'schema' | 'custom'>,
): FieldType {
  return custom ? custom.fieldType() : fieldTypeOfDefinition(core.schemas, schema);
}

export function versionsOf(core: ApiCore, definition: ResourceDefinition): Versions {
  const served = (apiVersion: string): ResourceDefinition | undefined => {
    if (apiVersion === apiVersionOf(definition)) return definition;
    const [group, version] = apiVersion.includes('/') ? apiVersion.split('/', 2) : ['', apiVersion];
    const other = core.registry.findKind({ group: group!, version: version!, kind: definition.kind });
    if (other) return storageOf(other) === storageOf(definition) ? other : undefined;
    // Managed fields may still refer to the storage version when it is not served, as with MutatingAdmissionPolicy
    // v1beta1.
    if (!definition.stored || apiVersion !== apiVersionOf(definition.stored)) return undefined;
    const schema = core.schemas.definitionOfKind(apiVersion, definition.kind);
    return schema === undefined ? undefined : { ...definition, version: version!, schema, stored: undefined };
  };
  const seen = (as: ResourceDefinition, stored: KubernetesObject) => ({
    object: fromStored(as, stored),
    type: fieldTypeFor(core, as),
  });
  return {
    current: (stored) => seen(definition, stored),
    convert(stored, apiVersion) {
      const as = served(apiVersion);
      return as && seen(as, stored);
    },
    toStored(object, apiVersion) {
      const as = served(apiVersion) ?? definition;
      // Removes nulls, which mark emptied fields, because conversions do not handle them.
      return as.stored ? toStored(as, withoutNulls(object) as KubernetesObject) : object;
    },
  };
}

function storageOf(definition: ResourceDefinition): string {
  if (definition.custom) return `${definition.custom.storageVersion}/${definition.resource}`;
  const { group, version, resource } = definition.stored ?? definition;
  return `${group}/${version}/${resource}`;
}

function withoutNulls(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (value === null || typeof value !== 'object') return value;
  const entries = Object.entries(value).filter(([, inner]) => inner !== null && inner !== undefined);
  return Object.fromEntries(entries.map(([key, inner]) => [key, withoutNulls(inner)]));
}

/**
 * Describes the field manager of a write. `subresource` is the endpoint that received the write, regardless of which
 * fields change.
 */
export function writerOf(
  core: ApiCore,
  definition: ResourceDefinition,
  subresource: string | undefined,
  options: WriteRequestOptions,
): Writer {
  return {
    name: options.fieldManager || nameFromUserAgent(options.userAgent),
    apiVersion: apiVersionOf(definition),
    subresource,
    time: timestamp(core.clock.nowMs()),
    ignored: ignoredFields(core, definition, subresource),
  };
}

const unprintable = /[\p{C}\p{Zl}\p{Zp}]|(?! )\p{Zs}/u;

/** Caches the last user agent, because a busy client sends many writes in a row. */
let lastAgent = { userAgent: '', name: '' };

/**
 * Returns the part before the first slash, without unprintable characters and cut to the maximum length:
 * `kubectl/v1.35.0 (linux/amd64)` gives `kubectl`.
 */
function nameFromUserAgent(userAgent = ''): string {
  if (lastAgent.userAgent !== userAgent) lastAgent = { userAgent, name: printableName(userAgent) };
  return lastAgent.name;
}

function printableName(userAgent: string): string {
  let name = '';
  let bytes = 0;
  for (const character of userAgent.split('/', 1)[0]!) {
    if (unprintable.test(character)) continue;
    bytes += Buffer.byteLength(character);
    if (bytes > maxManagerNameLength) break;
    name += character;
  }
  return name;
}

/**
 * Validates the length and characters of a field manager name. `kind` is the kind of the options, such as
 * `CreateOptions`.
 *
 * @throws ApiError Invalid
 */
export function checkFieldManager(kind: string, fieldManager: string | undefined): void {
  if (!fieldManager) return;
  const errors = [];
  if (Buffer.byteLength(fieldManager) > maxManagerNameLength) {
    errors.push(fieldTooLong('fieldManager', maxManagerNameLength));
  }
  let position = 0;
  for (const character of fieldManager) {
    if (unprintable.test(character)) {
      const code = `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`;
      const detail = `invalid character ${code} (at position ${position})`;
      errors.push(fieldInvalid('fieldManager', fieldManager, detail));
      break;
    }
    position += Buffer.byteLength(character);
  }
  if (errors.length > 0) throw invalid({ group: 'meta.k8s.io', kind }, '', errors);
}

const status = setOfPath(['f:status']);
const cache = new WeakMap<ResourceDefinition, FieldSet>();

/**
 * Returns the fields that an endpoint ignores in a write: the status for the main resource of a kind that has
 * `/status`, and all but status and metadata for `/status` itself. The set is empty for other endpoints.
 */
function ignoredFields(core: ApiCore, definition: ResourceDefinition, subresource: string | undefined): FieldSet {
  if (subresource === undefined) {
    return definition.subresources.some(({ name }) => name === 'status') ? status : emptyFields;
  }
  if (subresource !== 'status') return emptyFields;
  let ignored = cache.get(definition);
  if (!ignored) {
    const type = fieldTypeFor(core, definition);
    const fields = type.kind === 'map' ? [...type.fields.keys()] : [];
    ignored = fields
      .filter((field) => field !== 'status' && field !== 'metadata')
      .reduce((set, field) => union(set, setOfPath([`f:${field}`])), emptyFields);
    cache.set(definition, ignored);
  }
  return ignored;
}

const scaleSubresource = 'scale';

/** Returns the path of the replicas field that the kind's Scale exposes. */
function replicasPathOf({ custom }: ResourceDefinition): string[] {
  return (custom?.scale?.specReplicas ?? ['spec', 'replicas']).map((name) => `f:${name}`);
}

function ownsReplicas(definition: ResourceDefinition, managers: readonly Manager[]): boolean {
  const path = replicasPathOf(definition);
  return managers.some(({ fields }) => hasPath(fields, path));
}

/**
 * Returns the existing managers for an apply. If the apply goes to `/scale` and the replicas have no owner, they are
 * assigned to a placeholder manager, as the fields of an untracked object are.
 */
export function managersBeforeApply(
  definition: ResourceDefinition,
  object: KubernetesObject,
  writer: Writer,
): readonly Manager[] {
  const managers = decodeManagers(object.metadata?.managedFields, true) ?? [];
  if (writer.subresource !== scaleSubresource || ownsReplicas(definition, managers)) return managers;
  const { apiVersion, subresource, time } = writer;
  const fields = setOfPath(replicasPathOf(definition));
  return [...managers, { name: beforeFirstApply, operation: 'Update', apiVersion, subresource, time, fields }];
}

export interface TrackedUpdate {
  readonly old: KubernetesObject;
  readonly object: KubernetesObject;
  /** The managed fields that the client sent. Absent if it sent none, or may not change them at this endpoint. */
  readonly requested: ManagedFields;
  readonly writer: Writer;
}

/** Returns the managed fields after an update or a non-apply patch. */
export function managedFieldsAfterUpdate(
  core: ApiCore,
  definition: ResourceDefinition,
  { old, object, requested, writer }: TrackedUpdate,
): ManagedFields {
  const before = old.metadata?.managedFields;
  if (isReset(requested)) return undefined;
  const edited = requested && !sameValue(requested, before) ? decodeManagers(requested, false) : undefined;
  const managers = edited && edited.length > 0 ? edited : (decodeManagers(before, true) ?? []);
  // An object without managers stays untracked until its first apply.
  if (managers.length === 0) return undefined;
  if (writer.subresource === scaleSubresource && !ownsReplicas(definition, managers)) return before;
  const tracked = trackUpdate(versionsOf(core, definition), old, object, managers, writer);
  return tracked || managers === edited ? encodeManagers(tracked ?? managers) : before;
}

/**
 * Sets the managed fields in place. If nothing in the object would change except their timestamps, the old entries are
 * kept.
 */
export function setManagedFields(object: KubernetesObject, old: KubernetesObject, managedFields: ManagedFields): void {
  object.metadata ??= {};
  const meta = object.metadata;
  const before = old.metadata?.managedFields;
  if (managedFields === undefined) delete meta.managedFields;
  else meta.managedFields = managedFields as ManagedFieldsEntry[];
  if (!managedFields || !before || managedFields === before) return;
  if (!sameValue(withoutTimes(managedFields), withoutTimes(before))) return;
  const { resourceVersion: _, ...oldMeta } = old.metadata ?? {};
  const same = sameValue({ ...object, metadata: { ...meta, managedFields: before } }, { ...old, metadata: oldMeta });
  if (same) meta.managedFields = before;
}

function withoutTimes(entries: readonly ManagedFieldsEntry[]): readonly ManagedFieldsEntry[] {
  return entries.map(({ time: _, ...entry }) => entry);
}
