/**
 * `trimast upgrade`: checks the cluster, takes a backup, and restarts the masters and workers so that they run the
 * newly installed package or checkout. It stops at the first failure.
 */

import { describeTrial, type TrialRecord } from '../../api/upgrade-trial.ts';
import { HttpClient } from '../../client/http-client.ts';
import { programVersion } from '../../lib/process/program.ts';
import { levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { CliError, describeError } from '../cli-error.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { parseLife } from '../install/token-life.ts';
import { loadCluster, saveCluster } from '../local-cluster/cluster-file.ts';
import { checkConfig } from '../local-cluster/components/check-config.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';
import { type ClusterOptions, type ReachedCluster, reachCluster } from '../reach/index.ts';
import { backUpFirst } from '../upgrade/back-up-first.ts';
import { checkCluster, checkHost } from '../upgrade/check-cluster.ts';
import { checkRollback } from '../upgrade/check-rollback.ts';
import { note } from '../upgrade/note.ts';
import { notePendingUpdates } from '../upgrade/pending-updates.ts';
import { levelOf, surveyMasters } from '../upgrade/survey.ts';
import { finalizeTrial, startTrial } from '../upgrade/trial.ts';
import { willRestart } from '../upgrade/will-restart.ts';

export interface UpgradeOptions extends ClusterOptions {
  readonly all?: boolean;
  readonly timeout: string;
  readonly trial?: boolean;
  readonly finalize?: boolean;
  readonly check?: boolean;
  readonly checkRollback?: boolean;
  /** False skips the backup. */
  readonly backup?: boolean;
  readonly backupTo?: string;
  readonly ignoreQuota?: boolean;
}

export async function upgrade(options: UpgradeOptions): Promise<void> {
  const timeoutMs = parseLife(options.timeout);
  if (timeoutMs === undefined)
    throw new CliError(`--timeout ${options.timeout}: expected a duration such as 5m`, { exitCode: 2 });
  if ([options.trial, options.finalize, options.check, options.checkRollback].filter(Boolean).length > 1)
    throw new CliError('give only one of --trial, --finalize, --check and --check-rollback', { exitCode: 2 });
  if (options.backup === false && options.backupTo !== undefined)
    throw new CliError('give only one of --no-backup and --backup-to', { exitCode: 2 });
  if (options.check) return check(options);
  const reached = reachCluster(options);
  if (options.finalize) return finalize(reached, timeoutMs);
  if (!options.checkRollback) return restartMembers(reached, options, timeoutMs);
  const survey = await surveyMasters(reached);
  const version = await withClient(reached, (client) => checkRollback(client, survey));
  if (reached.kind === 'folder' && reached.cluster.version === 2 && levelOf(survey) < levels.version03)
    throw new CliError(
      `do not roll back yet: an interrupted --finalize marked ${reached.paths.clusterFile}, but did not reach the cluster. Set "version" to 1 in that file`,
    );
  print(`The cluster can be rolled back: install ${version} on every host, then run its "trimast upgrade".`);
}

async function restartMembers(reached: ReachedCluster, options: UpgradeOptions, timeoutMs: number): Promise<void> {
  const skipped: string[] = [];
  let trial: TrialRecord | undefined;
  const prepareOnce = async () => {
    trial = await prepare(reached, options);
  };
  if (reached.kind === 'folder') {
    const { restartAll } = await import('./restart.ts');
    await restartAll(reached, prepareOnce);
  } else {
    const { upgradeMachines } = await import('../upgrade/upgrade-machines.ts');
    const onSkip = (node: string) => void skipped.push(node);
    await upgradeMachines(
      reached,
      { all: options.all ?? false, timeoutMs, onSkip, prepare: prepareOnce },
      new Progress(),
    );
  }
  const exceptions =
    skipped.length > 0 ? `, except perhaps these nodes, which were not Ready: ${skipped.join(', ')}` : '';
  print(`Every member runs what is installed${exceptions}.`);
  if (trial) (options.trial ? print : note)(`Upgrade: ${describeTrial(trial)}.`);
  else await remindOfUpdates(reached);
}

/** The upgrade has succeeded by now, so a failure is only a warning. */
function remindOfUpdates(reached: ReachedCluster): Promise<void> {
  return withClient(reached, notePendingUpdates).catch((error: unknown) =>
    note(`warning: could not read whether an add-on awaits an update: ${describeError(error)}`),
  );
}

/** Runs before the first restart, and returns the trial that is then under way. */
async function prepare(reached: ReachedCluster, options: UpgradeOptions): Promise<TrialRecord | undefined> {
  const survey = await surveyMasters(reached);
  checkCluster(reached, survey, options.ignoreQuota ?? false);
  if (survey.masters.length === 0 && reached.kind === 'folder') {
    if (options.trial)
      throw new CliError('the trial was not started: no master answers. Start the earlier version first');
    note('warning: no master is running, so the store was not checked and no backup was taken');
    return undefined;
  }
  const isWanted = options.trial || options.all || options.backupTo !== undefined;
  if (options.backup !== false && (isWanted || (await willRestart(reached, survey))))
    await backUpFirst(reached, options);
  // Without --trial, the record is only needed for a reminder. The masters obey it either way.
  if (!options.trial)
    return withClient(reached, readTrial).catch((error: unknown) => {
      note(`warning: could not read whether an upgrade is on trial: ${describeError(error)}`);
      return undefined;
    });
  const trial = await withClient(reached, (client) => startTrial(client, survey));
  note(`New formats are held back: you can roll back to ${trial.fromVersion}.`);
  if (reached.kind !== 'kubeconfig' && trial.fromVersion === programVersion)
    note(`warning: the masters already ran ${programVersion}, so this trial keeps no way back to an earlier version`);
  return trial;
}

async function check(options: UpgradeOptions): Promise<void> {
  const host = new MachinePaths();
  if (host.isWorker && !host.isMaster && options.dir === undefined && options.kubeconfig === undefined) {
    checkHost(host);
    return print(`Version ${programVersion} accepts this host's configuration.`);
  }
  const reached = reachCluster(options);
  if (reached.kind === 'folder') {
    const { cluster, paths } = reached;
    await withLock(paths.lockFile, async () => {
      for (const member of cluster.members) await checkConfig(cluster, member, paths);
    });
  }
  const survey = await surveyMasters(reached);
  checkCluster(reached, survey, options.ignoreQuota ?? false);
  if (survey.silent.length > 0)
    throw new CliError(`the check is incomplete: ${survey.silent.join(', ')} does not answer`);
  const files = { folder: ' and all configuration', machine: " and this host's configuration", kubeconfig: '' };
  print(`Version ${programVersion} accepts the store${files[reached.kind]}.`);
}

async function finalize(reached: ReachedCluster, timeoutMs: number): Promise<void> {
  const survey = await surveyMasters(reached);
  const wasOnTrial = await withClient(reached, (client) =>
    finalizeTrial(client, survey, timeoutMs, () => markFinal(reached)),
  );
  if (!wasOnTrial && levelOf(survey) >= levels.version03) await markFinal(reached);
  print(wasOnTrial ? 'The upgrade is final: new formats and features are on.' : 'No upgrade is on trial.');
  await remindOfUpdates(reached);
}

/**
 * Raises the format of a local cluster's file, and returns a function that undoes this. Otherwise the earlier version's
 * command would stop a master before learning that it cannot start it.
 */
async function markFinal(reached: ReachedCluster): Promise<() => Promise<void>> {
  if (reached.kind !== 'folder') return async () => {};
  const { paths, cluster } = reached;
  const save = (version: typeof cluster.version) =>
    withLock(paths.lockFile, async () => saveCluster(paths, { ...loadCluster(paths), version }));
  await save(2);
  return () => save(cluster.version);
}

async function withClient<T>(reached: ReachedCluster, use: (client: HttpClient) => Promise<T>): Promise<T> {
  const client = new HttpClient(await reached.api());
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
