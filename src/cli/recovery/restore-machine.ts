/**
 * `trimast backup restore FILE` on a master of a multi-host cluster. That master starts alone with the backup's state,
 * and the others join it.
 */
import { holdsData } from '../../server/offline/begin-alone.ts';
import { laterEpoch } from '../../server/offline/later-than-all.ts';
import { CliError } from '../cli-error.ts';
import { s3OptionsFor } from '../commands/backup.ts';
import { machineServices } from '../install/services.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';
import { machineCluster } from '../reach/machine-cluster.ts';
import { MasterQuestions } from '../reach/master-questions.ts';
import type { MachineCluster } from '../reach/reached-cluster.ts';
import { adoptKeys } from './adopt-keys.ts';
import { beginOnMachine, sayHowOthersJoin } from './begin-on-machine.ts';
import { afterRestoreAdvice, findBackup, volumeBackupsAdvice } from './find-backup.ts';
import type { SourceOptions } from './from-backup.ts';

export async function restoreOnMachine(
  reached: MachineCluster,
  place: string,
  options: SourceOptions & { readonly replace?: boolean | undefined; readonly key?: string | undefined },
): Promise<void> {
  const progress = new Progress();
  const { config, paths } = reached;
  const services = machineServices(paths);
  if (options.keys !== undefined)
    throw new CliError(
      'this master already has its keys: omit --keys, or use it with "trimast init --from-backup" on a new machine',
      { exitCode: 2 },
    );
  await withLock(paths.lockFile, async () => {
    const s3 = s3OptionsFor(place, options, reached.backup);
    const search = { s3, clusterId: config.clusterId, epoch: config.epoch ?? 1 };
    const { file, manifest, state } = await findBackup(place, search, progress);
    await refuseRunning(reached);
    if (holdsData(config.dataDir) && !options.replace)
      throw new CliError(
        `${config.dataDir} already holds data. Pass --replace to move that data aside (it is not deleted) and restore the backup`,
      );
    const known = manifest.clusterId === config.clusterId ? manifest.epoch : 0;
    const epoch = laterEpoch(Date.now(), config.epoch ?? 1, known);
    adoptKeys(state, config, file, options.key, progress);
    await beginOnMachine(reached, services, state, epoch, progress);
  });
  await sayHowOthersJoin(machineCluster(paths), progress);
  progress.line(afterRestoreAdvice);
  progress.line(volumeBackupsAdvice);
}

async function refuseRunning(reached: MachineCluster): Promise<void> {
  const questions = new MasterQuestions(await reached.masters(), reached.identity);
  try {
    const running = [...(await questions.askAll()).keys()];
    if (running.length === 0) return;
    throw new CliError(
      `${running.join(', ')} ${running.length === 1 ? 'is' : 'are'} still running, but a restore replaces the state of all masters. First stop each master ` +
        'on its machine (with systemd: "systemctl stop trimast-master")',
    );
  } finally {
    questions.close();
  }
}
