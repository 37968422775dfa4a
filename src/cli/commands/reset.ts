/** `trimast reset`: removes what `init` and `join` made on this machine, except backups and users' data. */
import { existsSync } from 'node:fs';
import { loadMasterConfig } from '../../server/load-config.ts';
import { wasRemoved } from '../install/call-masters.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { refuse } from '../install/prepare.ts';
import { removeMachine } from '../install/remove-machine.ts';
import { machineServices } from '../install/services.ts';
import { describeUserData, findUserData } from '../install/user-data.ts';
import { withLock } from '../local-cluster/lock.ts';
import { Progress } from '../progress.ts';

export interface ResetOptions {
  readonly force?: boolean | undefined;
  readonly deleteData?: boolean | undefined;
}

export async function reset(options: ResetOptions): Promise<void> {
  const progress = new Progress();
  const paths = new MachinePaths();
  refuse(process.getuid?.() === 0 ? undefined : 'only root may do this: sudo trimast reset');
  refuse(
    paths.isMaster && !options.force && !(await wasRemoved(loadMasterConfig(paths.masterConfig)))
      ? 'this machine is a master: "trimast leave" first, so that the others do not count on it. Is it the only one, or are the others gone? --force removes it with all that the cluster holds'
      : undefined,
  );
  const isThere = [paths.configDir, paths.stateDir, paths.runDir].some((path) => existsSync(path));
  if (!isThere) return progress.line('Nothing of a cluster is on this machine.');
  const { deleteData } = options;
  const data = findUserData(paths);
  if (deleteData && data.length > 0) progress.line(`Deleting:\n${describeUserData(data)}`);
  const kept = await withLock(paths.lockFile, () =>
    removeMachine(paths, machineServices(paths), { deleteData, note: (step) => progress.done(step) }),
  );
  for (const point of kept) progress.line(`  ${point} is a file system of its own and was left alone.`);
  if (!deleteData && data.length > 0) {
    progress.line(`Kept:\n${describeUserData(data)}`);
    progress.line(
      'Join the same cluster under the same node name to use this data again. "trimast reset --delete-data" deletes it.',
    );
  }
  progress.line('This machine can join a cluster again.');
}
