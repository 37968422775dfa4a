/**
 * `trimast downgrade-log DATA_DIRECTORY`: converts the log of a master that did not stop cleanly, so that an unfinished
 * upgrade can be rolled back.
 */
import { statSync } from 'node:fs';
import { downgradeLog } from '../../server/offline/state-folder.ts';
import { CliError } from '../cli-error.ts';

export async function downgradeLogCommand(dataDir: string): Promise<void> {
  const { uid: owner, gid: group = 0 } = statSync(dataDir, { throwIfNoEntry: false }) ?? {};
  if (owner && process.getuid?.() === 0) {
    process.setgroups!([group]);
    process.setgid!(group);
    process.setuid!(owner);
  }
  if (owner !== undefined && owner !== process.getuid?.())
    throw new CliError(
      `"${dataDir}" belongs to user ${owner}: run this as that user, so that the master can read the new files`,
    );
  process.umask(0o077);
  const isFound = await downgradeLog(dataDir).catch((error: Error) => {
    throw new CliError(error.message);
  });
  if (!isFound)
    throw new CliError(
      `"${dataDir}" contains no Raft log: specify the directory that is set as dataDir in the master's configuration`,
    );
  console.log('The earlier version can read this log again. It still refuses to start if every master was upgraded.');
}
