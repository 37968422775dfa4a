/** Reads the record of a trial upgrade through the API. */
import type { ConfigMap } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { decodeTrial, type TrialRecord, trialObject } from '../../api/upgrade-trial.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import type { ApiClient } from '../../client/types.ts';

/** Returns undefined if no upgrade is on trial. */
export async function readTrial(client: Pick<ApiClient, 'get'>): Promise<TrialRecord | undefined> {
  const found = await orMissing(client.get<ConfigMap>(resources.configMaps, trialObject));
  return found && decodeTrial(found);
}
