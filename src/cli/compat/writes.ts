/** `trimast apply`, `delete` and `scale` of the earlier releases. Each stops at the first object that fails. */
import { isReason } from '../../api/status.ts';
import { type ObjectLocation, withSession } from '../api/api-session.ts';
import { lastAppliedAnnotation } from '../api/apply-patch.ts';
import { type Manifest, placedIn, readManifests } from '../api/read-manifests.ts';
import { locateObjects } from '../api/selection.ts';
import { type ApplyOptions, applyOne } from '../commands/apply.ts';
import { argumentsOf, type DeleteCommandOptions } from '../commands/delete.ts';
import { type ScaleOptions, scaleOne } from '../commands/scale.ts';

/** Unknown fields only cause warnings. */
export async function applyAsReleased(options: ApplyOptions): Promise<void> {
  const manifests = readManifests(options.filename);
  const released = { ...options, validate: 'warn', fieldManager: 'trimast' } as const;
  await withSession(options, async (session) => {
    for (const manifest of manifests) {
      const location = await session.locate(manifest);
      const placed = placedIn(location.namespace, manifest);
      print(location, await applyOne(session, location, placed, released, withPlainRecord), true);
    }
  });
}

/** Records the manifest in the releases' own format, so that an object that they applied is reported as unchanged. */
function withPlainRecord(manifest: Manifest): Manifest {
  const annotations = { ...manifest.metadata.annotations, [lastAppliedAnnotation]: JSON.stringify(manifest) };
  return { ...manifest, metadata: { ...manifest.metadata, annotations } };
}

/**
 * Does not wait. A grace period of 0 is sent as it is, and the server's default for the kind decides about dependents.
 * The objects of files are deleted last to first.
 */
export async function deleteAsReleased(
  typed: string | undefined,
  names: readonly string[],
  options: DeleteCommandOptions,
): Promise<void> {
  await withSession(options, async (session) => {
    const locations = await locateObjects(session, argumentsOf(typed, names), options);
    for (const location of options.filename ? locations.toReversed() : locations) {
      try {
        await session.client.delete(location.resource, location, { gracePeriodSeconds: options.gracePeriod });
        print(location, 'deleted');
      } catch (error) {
        if (!options.ignoreNotFound || !isReason(error, 'NotFound')) throw error;
      }
    }
  });
}

export async function scaleAsReleased(
  typed: string | undefined,
  names: readonly string[],
  options: ScaleOptions,
): Promise<void> {
  await withSession(options, async (session) => {
    for (const location of await locateObjects(session, [typed ?? [], names].flat(), options)) {
      await scaleOne(session, location, options);
      print(location, 'scaled');
    }
  });
}

function print({ resource, name }: ObjectLocation, result: string, withGroup = false): void {
  const group = withGroup && resource.group ? `.${resource.group}` : '';
  process.stdout.write(`${resource.singular || resource.resource}${group}/${name} ${result}\n`);
}
