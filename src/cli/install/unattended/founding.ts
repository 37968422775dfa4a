/**
 * The rule of an unattended `init`: it creates a cluster only if every other listed master proves that it is empty. A
 * first VM that is re-created from its file therefore cannot create a second cluster, whether the others run or not.
 */
import type { PresharedToken } from '../../../server/join/preshared-token.ts';
import { CliError } from '../../cli-error.ts';
import { introduce } from '../contact.ts';
import { emptyHostProblem } from './empty-host.ts';
import type { Wait } from './wait-for-hosts.ts';

export interface OtherMaster {
  readonly host: string;
  readonly apiPort: number;
  readonly raftPort: number;
}

/** @throws CliError if one of them is a master already, after the time limit, or once the token has expired */
export async function waitForEmptyMasters(
  others: readonly OtherMaster[],
  token: PresharedToken,
  wait: Pick<Wait, 'pause'>,
): Promise<void> {
  for (;;) {
    // All hosts must be empty in the same round.
    const problems = (await Promise.all(others.map((other) => problemOf(other, token)))).filter(Boolean);
    if (token.endsMs <= Date.now())
      throw new CliError(
        `the token expired at ${new Date(token.endsMs).toISOString()}, so no cluster was created. For a new cluster, put a token from "trimast token generate --master" into the files of all masters`,
      );
    if (problems.length === 0) return;
    await wait.pause(problems.join('; '));
  }
}

async function problemOf({ host, apiPort, raftPort }: OtherMaster, token: PresharedToken): Promise<string | undefined> {
  // The response is not authenticated, which is safe because it only leads to a refusal.
  const isMaster = await introduce({ host, port: apiPort }).then(
    () => true,
    () => false,
  );
  if (!isMaster) return emptyHostProblem({ host, port: raftPort }, token);
  throw new CliError(
    `${host} is a master of an existing cluster, so this host does not create another. To add this host to that cluster, put a token from "trimast token create --master" into the file, and run "trimast join --config" with it`,
  );
}
