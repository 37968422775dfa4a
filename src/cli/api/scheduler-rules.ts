import type { HttpClient } from '../../client/http-client.ts';
import { type MakeProfiles, readConfiguration } from '../../scheduler/configuration/read.ts';
import type { MasterStatus } from '../../server/status.ts';
import { describeError } from '../cli-error.ts';

/**
 * Returns the cluster's scheduler profiles as a master reports them, or undefined for the defaults. If the master's
 * status cannot be read, `tell` is called with a note and the defaults apply.
 */
export async function schedulerRules(
  client: Pick<HttpClient, 'raw'>,
  tell: (note: string) => void,
): Promise<MakeProfiles | undefined> {
  let status: Pick<MasterStatus, 'schedulerConfiguration'>;
  try {
    status = JSON.parse(await client.raw('/debug/status'));
  } catch (error) {
    tell(
      `Using the default scheduler configuration, because the cluster's configuration could not be read: ${describeError(error)}`,
    );
    return undefined;
  }
  const { schedulerConfiguration: text } = status;
  return text === undefined ? undefined : readConfiguration(text, "the masters' schedulerConfigFile", () => undefined);
}
