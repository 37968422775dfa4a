/**
 * The steps that `recover` and `backup restore` share in a multi-host cluster: this host's master starts a new epoch
 * alone, and the command prints how the others rejoin.
 */

import { waitUntil } from '../../lib/async/poll.ts';
import { beginAlone } from '../../server/offline/begin-alone.ts';
import type { OfflineState } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';
import { joinLine } from '../install/remote-members.ts';
import type { Services } from '../install/services.ts';
import type { Progress } from '../progress.ts';
import { MasterQuestions } from '../reach/master-questions.ts';
import type { MachineCluster } from '../reach/reached-cluster.ts';

const startTimeoutMs = 120_000;
const pollMs = 200;

export async function beginOnMachine(
  { config, paths, identity }: MachineCluster,
  services: Services,
  state: OfflineState,
  epoch: number,
  progress: Progress,
): Promise<void> {
  const begun = await beginAlone({ configFile: paths.masterConfig, config, state, epoch });
  if (begun.aside) progress.done(`the old data is in ${begun.aside}`);
  progress.done(`${config.name} begins alone at revision ${begun.revision}, epoch ${epoch}`);
  await services.start('master');
  const self = config.members.find(({ id }) => id === config.memberId)!;
  const questions = new MasterQuestions([self], identity);
  try {
    const isLeader = async () => (await questions.ask(self.name))?.role === 'leader';
    if (!(await waitUntil(isLeader, { intervalMs: pollMs, timeoutMs: startTimeoutMs })))
      throw new CliError(
        `${self.name} has not become the leader after ${startTimeoutMs / 1000} s: ${questions.failures.get(self.name) ?? 'it responds, but in another role'}. ${await services.lastWords('master')}`,
      );
  } finally {
    questions.close();
  }
  progress.done(`${self.name} leads, and the API answers`);
}

/** Prints how the other masters rejoin. `reached` must be loaded afresh, because this master is now the only member. */
export async function sayHowOthersJoin(reached: MachineCluster, progress: Progress): Promise<void> {
  const line = (await joinLine(reached, undefined)).trim();
  progress.line(
    [
      'One master alone: its disk is the only one with the data. Bring the others back, as root on each machine.',
      'Pods and volumes there are not touched:',
      '',
      '  trimast reset --master-only',
      `  ${line}${reached.paths.isWorker ? ' --worker' : ''}`,
      '',
    ].join('\n'),
  );
}
