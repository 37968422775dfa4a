/** `trimast master-user [USER]`: shows or changes the account that this host's master runs as. */

import { masterAccountName } from '../../lib/fs/master-account.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { CliError, describeError } from '../cli-error.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { refuse } from '../install/prepare.ts';
import { machineServices, type Services } from '../install/services.ts';
import { waitFor } from '../install/wait.ts';
import { withLock } from '../local-cluster/lock.ts';
import { needsOf, readUnchecked } from '../master-user/needs.ts';
import { returnFilesToRoot } from '../master-user/ownership.ts';
import { accountProblems } from '../master-user/prepare.ts';
import { Progress } from '../progress.ts';
import { machineCluster } from '../reach/machine-cluster.ts';
import { MasterQuestions } from '../reach/master-questions.ts';
import type { MachineCluster } from '../reach/reached-cluster.ts';

type User = NonNullable<MasterConfig['user']>;

const startTimeoutMs = 120_000;

export async function masterUser(user: User | undefined, options: { readonly force?: boolean }): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  refuse(process.getuid?.() === 0 ? undefined : 'only root may do this: sudo trimast master-user');
  refuse(paths.isMaster ? undefined : `this host is not a master: there is no ${paths.masterConfig}`);
  const configured = () => readUnchecked(paths.masterConfig).user ?? 'root';
  if (user === undefined) return progress.line(configured());
  await withLock(paths.lockFile, async () => {
    const reached = machineCluster(paths);
    const services = machineServices(paths);
    refuse(services.problem);
    if (!options.force) await requireOtherMasters(reached);
    const before = configured();
    if (user !== 'root') {
      const problems = await accountProblems(paths, needsOf(withLocalCopy(reached.config), paths.masterConfig));
      if (problems.length > 0 && before === 'root') await returnFilesToRoot(paths, reached.config.dataDir);
      refuse(problems.length > 0 ? `the master was not restarted: ${problems.join('; ')}` : undefined);
    }
    try {
      await restartAs(user, reached, services);
    } catch (cause) {
      if (user === 'root' || before !== 'root') throw cause;
      progress.line(`${describeError(cause)}\nGoing back to root.`);
      await restartAs('root', reached, services);
      throw new CliError(`the master did not start as user "${masterAccountName}", so it is running as root again`);
    }
    progress.done(`master ${reached.config.name} runs as ${user}`);
  });
}

async function requireOtherMasters(reached: MachineCluster): Promise<void> {
  const others = (await reached.masters()).filter(({ id }) => id !== reached.config.memberId);
  const questions = new MasterQuestions(others, reached.identity);
  const answers = await questions.askAll().finally(() => questions.close());
  const absent = others.filter(({ name }) => !answers.get(name)?.leaderId).map(({ name }) => name);
  refuse(
    absent.length > 0
      ? `this command restarts the master, and the cluster may lose its quorum, because these masters are unreachable or have no leader: ${absent.join(', ')}. Use --force to continue`
      : undefined,
  );
}

async function restartAs(user: User, { paths, config, identity }: MachineCluster, services: Services): Promise<void> {
  await services.end('master');
  const present = readUnchecked(paths.masterConfig);
  // Copies a virtual address from `config set` into master.json, from which the unit's capabilities are derived. They
  // are not derived from the local copy of the settings, because the master itself can write that copy.
  const { virtualAddress } = user === 'root' ? present.network : withLocalCopy(config).network;
  const changed = { ...present, network: { ...(virtualAddress && { virtualAddress }), ...present.network }, user };
  writeAtomically(paths.masterConfig, `${JSON.stringify(changed, undefined, 2)}\n`, 0o600);
  if (user === 'root') await returnFilesToRoot(paths, config.dataDir);
  await services.start('master');
  const self = config.members.find(({ id }) => id === config.memberId)!;
  const questions = new MasterQuestions([self], identity);
  await waitFor(
    // A response shows that the master has opened its data. Whether there is a leader depends on the other masters.
    async () => (await questions.ask(self.name)) ?? Promise.reject(new Error(questions.failures.get(self.name))),
    startTimeoutMs,
    async (reason, waitedSeconds) =>
      `${self.name} did not respond within ${waitedSeconds} s: ${reason}. ${await services.lastWords('master')}`,
  ).finally(() => questions.close());
}
