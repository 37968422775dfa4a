/** Tells the operator which add-ons still need a step after an upgrade. */
import { listAddons } from '../../addons/store.ts';
import type { ApiClient } from '../../client/types.ts';
import { updateProblem } from '../../health/checks/addons.ts';
import { note } from './note.ts';

export async function notePendingUpdates(client: ApiClient): Promise<void> {
  for (const problem of (await listAddons(client)).map(updateProblem))
    if (problem) note(`warning: ${problem.message}. ${problem.remedy}.`);
}
