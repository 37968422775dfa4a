/**
 * Generates server-side apply cases, in which several managers apply and update one object. After each step, the
 * comparison covers the object and its field ownership, or else the conflicts or the refusal.
 */
import type { ManagedFieldsEntry } from '../../../src/api/generated/types/meta-v1.ts';
import {
  applyConfiguration,
  decodeManagers,
  encodeManagers,
  fieldTypeOfDefinition,
  type Manager,
  trackUpdate,
  type Versions,
  validateApplied,
  type Writer,
} from '../../../src/api/managed-fields/index.ts';
import { builtInSchemas } from '../../../src/api/schema/schema.ts';
import { ApiError } from '../../../src/api/status.ts';
import { apiVersionOf, type KubernetesObject } from '../../../src/api/types.ts';
import { fittingValue, type Json, typedObject, withoutEmpty } from '../objects.ts';
import type { Topic } from '../types.ts';
import { patchedKinds } from './patches.ts';

interface Step {
  readonly manager: string;
  readonly apply: boolean;
  readonly force: boolean;
  readonly object: Json;
}

interface ApplyCase {
  readonly apiVersion: string;
  readonly kind: string;
  readonly steps: readonly Step[];
}

const schemas = builtInSchemas();
const time = '2026-01-01T00:00:00Z';

function versionsOf(apiVersion: string, kind: string): Versions {
  const type = fieldTypeOfDefinition(schemas, schemas.definitionOfKind(apiVersion, kind)!);
  return {
    current: (object) => ({ object, type }),
    convert: (object, other) => (other === apiVersion ? { object, type } : undefined),
    toStored: (object) => object,
  };
}

interface State {
  readonly object: KubernetesObject;
  readonly managers: readonly Manager[];
}

function take(versions: Versions, state: State, { manager, apply, force, object: given }: Step): State {
  const object = apply ? (given as KubernetesObject) : typedObject(given);
  const writer: Writer = { name: manager, apiVersion: object.apiVersion!, subresource: undefined, time, ignored: {} };
  if (!apply) {
    const managers = trackUpdate(versions, state.object, object, state.managers, writer) ?? state.managers;
    return { object, managers };
  }
  const errors = validateApplied(versions.current(object).type, object);
  if (errors.length > 0) throw new Error(errors.join(', '));
  return applyConfiguration(versions, state.object, object, state.managers, writer, force);
}

const byManager = (a: ManagedFieldsEntry, b: ManagedFieldsEntry): number =>
  `${a.operation}${a.manager}` < `${b.operation}${b.manager}` ? -1 : 1;

function shown({ object, managers }: State): unknown {
  const owners = [...(encodeManagers(managers) ?? [])].sort(byManager);
  return {
    object: withoutEmpty(object),
    ...(owners.length > 0 && {
      owners: owners.map(({ manager, operation, fieldsV1 }) => ({ manager, operation, fields: fieldsV1 })),
    }),
  };
}

function refusal(error: unknown): unknown {
  if (!(error instanceof ApiError) || error.reason !== 'Conflict') return { refused: true };
  const conflicts = (error.details?.causes ?? []).map(({ field }) => field!);
  return { conflicts: [...new Set(conflicts)].sort() };
}

export const applies: Topic<ApplyCase> = {
  name: 'apply',
  make(prng) {
    const definition = prng.pick(patchedKinds);
    const head = { apiVersion: apiVersionOf(definition), kind: definition.kind };
    const schema = { $ref: definition.schema };
    const steps = Array.from({ length: prng.integer(2, 6) }, () => {
      const apply = prng.chance(0.75);
      const object: Json = { ...head, ...(fittingValue(prng, schema, { likely: 0.2, complete: true }) as Json) };
      // The object needs a name, and must not include metadata that the server sets.
      object.metadata = { ...pick(object.metadata, ['labels', 'annotations', 'finalizers']), name: 'a' };
      return { manager: prng.pick(['one', 'two', 'three']), apply, force: apply && prng.chance(0.4), object };
    });
    return { ...head, steps };
  },
  answer({ apiVersion, kind, steps }) {
    const versions = versionsOf(apiVersion, kind);
    let state: State = { object: { apiVersion, kind }, managers: [] };
    return steps.map((step) => {
      try {
        state = take(versions, state, step);
        // Round-trip the state, as storing and reading it would.
        state = {
          object: typedObject(state.object as Json),
          managers: decodeManagers(encodeManagers(state.managers), true) ?? [],
        };
        return shown(state);
      } catch (error) {
        return refusal(error);
      }
    });
  },
  opinion: (states, { apiVersion, kind }) =>
    (states as Json[]).map((state) => {
      if ('refused' in state) return { refused: true };
      if (!('object' in state)) return state;
      return { ...state, object: withoutEmpty(typedObject({ ...(state.object as Json), apiVersion, kind })) };
    }),
};

function pick(from: unknown, names: readonly string[]): Json {
  return Object.fromEntries(Object.entries((from ?? {}) as Json).filter(([name]) => names.includes(name)));
}
