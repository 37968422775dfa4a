/** As in k3s, a `.skip` file stops a manifest from being applied, but deletes nothing that it has installed. */
import { identityOf, referenceTo } from '../../addons/plan.ts';
import type { Manifest } from '../../addons/types.ts';

const identify = (manifest: Manifest) => identityOf(referenceTo(manifest, true));

/**
 * Returns the installed manifests that `wanted` lacks. While any file is skipped, all of these stay in the add-on: the
 * skipped file may have been edited since it was applied, so any of them may have come from it.
 */
export function keptManifests(installed: readonly Manifest[], wanted: readonly Manifest[]): Manifest[] {
  const present = new Set(wanted.map(identify));
  return installed.filter((manifest) => !present.has(identify(manifest)));
}
