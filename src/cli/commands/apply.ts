/** `trimast apply -f FILE`: creates what is missing and changes what differs, as `kubectl apply` does. */
import { isDeepStrictEqual } from 'node:util';
import { builtInSchemas } from '../../api/schema/schema.ts';
import { ApiError, isReason } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import { objectPath, resourcePath } from '../../client/paths.ts';
import { type ApiOptions, type ApiSession, type ObjectLocation, withSession } from '../api/api-session.ts';
import { refusesOnlyHelperKeys, removesFields } from '../api/helper-keys.ts';
import { lastApplied, withLastApplied } from '../api/last-applied.ts';
import { anchoredKeysOf, type Manifest, placedIn, readManifests } from '../api/read-manifests.ts';
import { type DryRunOption, dryRunQuery, dryRunSuffix, Failures, typeName } from '../api/results.ts';
import { threeWayPatch } from '../api/three-way-patch.ts';
import { CliError } from '../cli-error.ts';
import { usageError } from '../usage-error.ts';

const fieldValidations = { strict: 'Strict', true: 'Strict', warn: 'Warn', ignore: 'Ignore', false: 'Ignore' } as const;

export interface ApplyOptions extends ApiOptions, DryRunOption {
  readonly filename: string[];
  readonly recursive?: boolean | undefined;
  readonly validate?: keyof typeof fieldValidations | undefined;
  readonly serverSide?: boolean | undefined;
  readonly forceConflicts?: boolean | undefined;
  readonly fieldManager?: string | undefined;
}

export async function apply(options: ApplyOptions): Promise<void> {
  if (options.forceConflicts && !options.serverSide) throw usageError('--force-conflicts needs --server-side');
  if (options.serverSide && options.dryRun === 'client')
    throw usageError('--server-side cannot be used with --dry-run=client: use --dry-run=server');
  const manifests = readManifests(options.filename, options.recursive);
  await withSession(options, async (session) => {
    const failures = new Failures();
    // Applies in file order, so that a namespace that is listed first is created before its objects.
    for (const manifest of manifests) {
      await failures.attempt(async () => {
        const location = await session.locate(manifest);
        const label = `${typeName(location.resource)}/${location.name}`;
        const result = await applyWithHelperKeys(session, location, manifest, options).catch((cause: Error) => {
          throw cause instanceof ApiError && cause.cause ? cause : new CliError(label, { cause });
        });
        process.stdout.write(`${label} ${result}${dryRunSuffix(options)}\n`);
      });
    }
    failures.throwIfAny();
  });
}

/**
 * Without `--validate`, unknown fields are errors, but helper keys such as `x-common` are dropped with a warning. That
 * never happens in an apply that removes fields, because the key may be their misspelled replacement.
 */
async function applyWithHelperKeys(
  session: ApiSession,
  location: ObjectLocation,
  manifest: Manifest,
  options: ApplyOptions,
): Promise<string> {
  const placed = placedIn(location.namespace, manifest);
  try {
    return await applyOne(session, location, placed, options);
  } catch (error) {
    // Only the server knows what a server-side apply removes.
    if (options.validate !== undefined || options.serverSide) throw error;
    if (!refusesOnlyHelperKeys(error, manifest, anchoredKeysOf(manifest))) throw error;
    const advice = 'this apply also removes fields, so correct the unknown ones, or drop them with --validate=warn';
    const removalError = new CliError(advice, { cause: error });
    return applyOne(session, location, placed, { ...options, validate: 'warn', removalError });
  }
}

/**
 * Returns the word that describes the result, such as `created`. `annotate` records the manifest on the object.
 * @throws `removalError`, if it is set and a client-side apply would remove fields
 */
export async function applyOne(
  session: ApiSession,
  location: ObjectLocation,
  manifest: Manifest,
  options: ApplyOptions & { readonly removalError?: Error },
  annotate = withLastApplied,
): Promise<string> {
  const { resource, namespace, name } = location;
  const path = objectPath(resource, location);
  const query = {
    // Uses kubectl's field manager names, by which the server hands fields over from a client-side to a server-side
    // apply.
    fieldManager: options.fieldManager ?? (options.serverSide ? 'kubectl' : 'kubectl-client-side-apply'),
    fieldValidation: fieldValidations[options.validate ?? 'strict'],
    ...dryRunQuery(options),
  };
  if (options.serverSide) {
    const force = String(options.forceConflicts === true);
    await session.request('PATCH', path, { ...query, force }, manifest, 'application/apply-patch+yaml');
    return 'serverside-applied';
  }
  const wanted = annotate(manifest);
  const live = await session.client.get(resource, location).catch((error: unknown) => {
    if (!isReason(error, 'NotFound')) throw error;
  });
  if (!live) {
    if (options.dryRun !== 'client') await session.request('POST', resourcePath(resource, namespace), query, wanted);
    return 'created';
  }
  const last = lastApplied(live);
  if (options.removalError && removesFields(last, wanted, live)) throw options.removalError;
  const label = `${typeName(resource)}/${name}`;
  if (last === undefined)
    session.warn(`${label} has no last-applied annotation, so fields that the manifest omits are kept`);
  if (live.metadata?.deletionTimestamp) session.warn(`${label} is being deleted`);
  const definition = builtInSchemas().definitionOfKind(manifest.apiVersion, manifest.kind);
  const patch = threeWayPatch(last, { ...wanted }, { ...live }, definition ? { $ref: definition } : undefined);
  if (Object.keys(patch).length === 0) return 'unchanged';
  if (options.dryRun === 'client') return 'configured';
  const contentType = `application/${definition ? 'strategic-merge' : 'merge'}-patch+json`;
  const patched = await session.request<TypedObject>('PATCH', path, query, patch, contentType);
  return isDeepStrictEqual(patched, live) ? 'unchanged' : 'configured';
}
