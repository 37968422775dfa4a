/** `trimast delete`: deletes objects and by default waits until they are gone, as `kubectl delete` does. */
import { isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { objectPath } from '../../client/paths.ts';
import { type ApiSession, type ObjectLocation, withSession } from '../api/api-session.ts';
import { type DryRunOption, dryRunQuery, dryRunSuffix, Failures, typeName } from '../api/results.ts';
import { locateObjects, type SelectionOptions } from '../api/selection.ts';
import { waitUntilDeleted } from '../api/wait-until-deleted.ts';
import { usageError } from '../usage-error.ts';

const propagationPolicies = { background: 'Background', foreground: 'Foreground', orphan: 'Orphan' } as const;

export interface DeleteCommandOptions extends SelectionOptions, DryRunOption {
  readonly gracePeriod?: number | undefined;
  readonly force?: boolean | undefined;
  readonly cascade?: keyof typeof propagationPolicies | undefined;
  readonly ignoreNotFound?: boolean | undefined;
  readonly wait?: 'true' | 'false' | undefined;
  /** In milliseconds; 0 is no limit. */
  readonly timeout?: number | undefined;
}

export async function deleteObjects(
  typed: string | undefined,
  names: readonly string[],
  options: DeleteCommandOptions,
): Promise<void> {
  if (options.force && options.gracePeriod)
    throw usageError('--force cannot be used with a --grace-period other than 0');
  await withSession(options, async (session) => {
    const locations = await locateObjects(session, argumentsOf(typed, names), options);
    if (locations.length === 0) process.stdout.write('No resources found\n');
    if (options.namespace !== undefined && locations.some(({ resource }) => !resource.namespaced))
      session.warn('deleting cluster-scoped resources, not scoped to the provided namespace');
    if (options.force) session.warn('--force does not wait for containers to stop; they may keep running');
    const failures = new Failures();
    const remaining: { location: ObjectLocation; object: TypedObject }[] = [];
    for (const location of options.filename ? containersLast(locations) : locations) {
      const response = await failures.attempt(() => deleteOne(session, location, options));
      if (response?.metadata?.deletionTimestamp) remaining.push({ location, object: response });
    }
    if (options.wait !== 'false' && options.dryRun !== 'server') {
      const timeout = options.timeout ? AbortSignal.timeout(options.timeout) : undefined;
      for (const { location, object } of remaining)
        await failures.attempt(() => waitUntilDeleted(session, location, object.metadata?.uid, timeout, object));
    }
    failures.throwIfAny();
  });
}

/** Gives bare names the type of the first argument: `secret/a b` means two Secrets. */
export function argumentsOf(typed: string | undefined, names: readonly string[]): string[] {
  if (typed === undefined) return [];
  const prefix = typed.slice(0, typed.indexOf('/') + 1);
  return [typed, ...names.map((name) => (name.includes('/') ? name : prefix + name))];
}

/**
 * Moves namespaces and CRDs to the end. Deleting a namespace or CRD also deletes its objects, which would then be
 * reported as not found.
 */
function containersLast(locations: readonly ObjectLocation[]): ObjectLocation[] {
  const rank = ({ resource }: ObjectLocation) =>
    Number(['Namespace', 'CustomResourceDefinition'].includes(resource.kind));
  return locations.toSorted((a, b) => rank(a) - rank(b));
}

async function deleteOne(session: ApiSession, location: ObjectLocation, options: DeleteCommandOptions) {
  const { resource, namespace, name } = location;
  const { force, gracePeriod, cascade = 'background' } = options;
  const body = {
    apiVersion: 'v1',
    kind: 'DeleteOptions',
    propagationPolicy: propagationPolicies[cascade],
    // Without --force, a grace period of 0 becomes 1, because 0 removes a pod from the API while it still runs.
    gracePeriodSeconds: force ? 0 : gracePeriod === 0 ? 1 : gracePeriod,
  };
  let response: TypedObject | undefined;
  try {
    if (options.dryRun !== 'client')
      response = await session.request('DELETE', objectPath(resource, location), dryRunQuery(options), body);
  } catch (error) {
    const wasListed = options.all || options.selector || options.fieldSelector;
    if (isReason(error, 'NotFound') && (options.ignoreNotFound || wasListed)) return undefined;
    throw error;
  }
  const result = `${force ? 'force ' : ''}deleted${namespace ? ` from ${namespace} namespace` : ''}`;
  process.stdout.write(`${typeName(resource)} "${name}" ${result}${dryRunSuffix(options)}\n`);
  return response;
}
