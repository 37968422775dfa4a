/** Finds built-in add-ons that the previous release would refuse to manage. */
import { builtInAddons } from '../../addons/built-in/index.ts';
import { type Addon, addonResource } from '../../addons/types.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import type { ApiClient } from '../../client/types.ts';

/** Without a trial, a new leader would raise a reset revision again, so the reset must follow the rollback. */
export async function addonProblems(client: ApiClient, isOnTrial: boolean): Promise<string[]> {
  const addons = (await orMissing(client.list<Addon>(addonResource)))?.items ?? [];
  return addons.flatMap(({ metadata, spec, status }) => {
    const builtIn = spec.manifests ? undefined : builtInAddons.find(({ name }) => name === metadata?.name);
    if (!builtIn) return [];
    const { revision } = builtIn.previous ?? builtIn;
    if ((status?.revision ?? 0) <= revision) return [];
    const reset = `kubectl patch addon ${builtIn.name} --subresource=status --type=merge -p '${JSON.stringify({ status: { revision } })}'`;
    return `the earlier version will not manage the add-on ${builtIn.name}, which has reached revision ${status?.revision}. To return it to revision ${revision}, which may restart its pods, run this ${isOnTrial ? 'now' : 'after the rollback'}: ${reset}`;
  });
}
