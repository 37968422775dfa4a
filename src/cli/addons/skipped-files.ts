/** As in k3s, a `.skip` file stops a manifest from being applied, but deletes nothing that it has installed. */
import { identityOf, referenceTo } from '../../addons/plan.ts';
import type { Manifest } from '../../addons/types.ts';
import { readManifests } from '../api/read-manifests.ts';
import { CliError } from '../cli-error.ts';

const identify = (manifest: Manifest) => identityOf(referenceTo(manifest, true));

/** The installed manifests that `wanted` lacks because their file is skipped. They stay in the add-on as they are. */
export function keptManifests(
  installed: readonly Manifest[],
  wanted: readonly Manifest[],
  skippedFiles: readonly string[],
): Manifest[] {
  const present = new Set(wanted.map(identify));
  const missing = installed.filter((manifest) => !present.has(identify(manifest)));
  try {
    const skipped = new Set((readManifests(skippedFiles) as Manifest[]).map(identify));
    return missing.filter((manifest) => skipped.has(identify(manifest)));
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    // Any of them may have come from the file that cannot be read.
    return missing;
  }
}
