/**
 * Until every master serves Kubernetes 1.37, keeps writes from adding anything that an older master would drop, misread
 * or not enforce. New status fields are dropped, so that agents and controllers keep working. New boolean fields are
 * dropped if they are false. Any other new field is rejected, and so is a new value or kind unless the stored object
 * already has it.
 */
import type { ResourceDefinition } from '../../../api/definition.ts';
import type { OptionalKinds } from '../../../api/registry.ts';
import type { SchemaSet } from '../../../api/schema/schema.ts';
import { forbidden } from '../../errors.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../types.ts';
import { addedFieldsOf, type FieldPath, holdersOf, pathsOf } from './added-fields.ts';
import { newValuesOf } from './new-values.ts';

const release = '1.37';

export interface UpgradeState {
  /** Whether every master serves this release, as far as this replica knows. Once true, it stays true. */
  isFinished(): boolean;
  /** Like `isFinished`, but waits briefly if the result is about to become known, as in a new cluster. */
  confirm(): Promise<boolean>;
  /** Whether a trial upgrade holds this release back until the operator finalizes it. */
  isOnTrial?(): boolean;
}

interface GuardOptions extends OptionalKinds {
  readonly schemas: SchemaSet;
}

export function unfinishedUpgrade(upgrade: UpgradeState, options: GuardOptions): AdmissionPlugin {
  const added = addedFieldsOf(release);
  const knownPaths = new Map<string, readonly FieldPath[]>();
  const addedPaths = ({ schema, custom }: ResourceDefinition): readonly FieldPath[] => {
    if (custom) return [];
    if (!knownPaths.has(schema)) knownPaths.set(schema, pathsOf(options.schemas, schema, added));
    return knownPaths.get(schema)!;
  };
  const newValues = (definition: ResourceDefinition) =>
    definition.custom ? undefined : newValuesOf(definition, options.mutatingAdmissionPolicies === true);
  /** A body of another kind, such as a Scale, has none of the new fields. */
  const isGuarded = (request: AdmissionRequest) => !upgrade.isFinished() && !request.kind;
  return {
    name: 'UnfinishedUpgrade',
    treatsAlike: () => true,
    handles: ({ definition, operation }) =>
      (operation === 'CREATE' || operation === 'UPDATE') &&
      !upgrade.isFinished() &&
      (newValues(definition) !== undefined || addedPaths(definition).length > 0),
    // Drops new status fields before managed fields are recorded. Otherwise every repeated status write would count as
    // a change.
    mutate(request) {
      if (!isGuarded(request)) return;
      for (const path of addedPaths(request.definition).filter(([first]) => first === 'status'))
        for (const holder of holdersOf(request.object, path)) delete holder[path.at(-1)!];
    },
    validate(request) {
      if (!isGuarded(request)) return;
      const { definition, object = {}, oldObject } = request;
      const find = newValues(definition);
      const stored = (oldObject && find?.(oldObject)) ?? [];
      const found = find?.(object).filter((value) => !stored.includes(value)) ?? [];
      for (const path of addedPaths(definition)) {
        const field = path.at(-1)!;
        for (const holder of holdersOf(object, path)) {
          // `false` is the default of a new boolean field, so dropping it loses nothing.
          if (holder[field] === false || path[0] === 'status') delete holder[field];
          else found.push(path.join('.'));
        }
      }
      if (found.length > 0) return refuseUnlessFinished(upgrade, request, found);
    },
  };
}

async function refuseUnlessFinished(
  upgrade: UpgradeState,
  { definition, name }: AdmissionRequest,
  found: readonly string[],
): Promise<void> {
  if (upgrade.isOnTrial?.()) {
    const held = `${found.join(' and ')} cannot be stored during a trial upgrade to Kubernetes ${release}`;
    throw forbidden(definition, name, `${held}: finalize the upgrade with "trimast upgrade --finalize"`);
  }
  if (await upgrade.confirm()) return;
  const why = `${found.join(' and ')} cannot be stored until every master runs a version that serves Kubernetes ${release}`;
  throw forbidden(definition, name, `${why}: start all masters and finish the upgrade with "trimast upgrade"`);
}
