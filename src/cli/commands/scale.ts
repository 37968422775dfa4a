/** `trimast scale deployment/NAME --replicas N`, through the `scale` subresource. */
import type { Scale } from '../../api/generated/types/autoscaling-v1.ts';
import { isReason } from '../../api/status.ts';
import { objectPath } from '../../client/paths.ts';
import { type ApiSession, type ObjectLocation, withSession } from '../api/api-session.ts';
import { type DryRunOption, dryRunQuery, dryRunSuffix, Failures, typeName } from '../api/results.ts';
import { locateObjects, type SelectionOptions } from '../api/selection.ts';
import { CliError } from '../cli-error.ts';

/**
 * The limit on attempts with `--current-replicas`. A conflict is retried, because a controller may update the status
 * between the read and the write of the scale.
 */
const maxAttempts = 10;

export interface ScaleOptions extends SelectionOptions, DryRunOption {
  readonly replicas: number;
  readonly currentReplicas?: number | undefined;
}

export async function scale(
  typed: string | undefined,
  names: string | readonly string[] | undefined,
  options: ScaleOptions,
): Promise<void> {
  await withSession(options, async (session) => {
    const locations = await locateObjects(session, [typed ?? [], names ?? []].flat(), options);
    if (locations.length === 0) throw new CliError('no objects to scale');
    const failures = new Failures();
    for (const location of locations) {
      await failures.attempt(async () => {
        await scaleOne(session, location, options);
        process.stdout.write(`${typeName(location.resource)}/${location.name} scaled${dryRunSuffix(options)}\n`);
      });
    }
    failures.throwIfAny();
  });
}

export async function scaleOne(session: ApiSession, location: ObjectLocation, options: ScaleOptions): Promise<void> {
  const { resource, name } = location;
  const { replicas, currentReplicas, dryRun } = options;
  if (!resource.subresources.includes('scale')) throw new CliError(`${resource.resource} cannot be scaled`);
  const path = objectPath(resource, location, 'scale');
  if (currentReplicas === undefined && dryRun !== 'client') {
    await session.request('PATCH', path, dryRunQuery(options), { spec: { replicas } }, 'application/merge-patch+json');
    return;
  }
  for (let attempt = 1; ; attempt++) {
    const current = await session.request<Scale>('GET', path);
    const actual = current.spec?.replicas ?? 0;
    if (actual !== (currentReplicas ?? actual))
      throw new CliError(`${typeName(resource)}/${name}: expected ${currentReplicas} replicas, but it has ${actual}`);
    try {
      if (dryRun !== 'client')
        await session.request('PUT', path, dryRunQuery(options), { ...current, spec: { replicas } });
      return;
    } catch (error) {
      if (!isReason(error, 'Conflict') || attempt === maxAttempts) throw error;
    }
  }
}
