/** Chooses the account of a new master: the dedicated one if that works on this host, otherwise root. */
import { masterAccountName } from '../../lib/fs/master-account.ts';
import type { MasterConfig } from '../../server/config.ts';
import { CliError } from '../cli-error.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { Progress } from '../progress.ts';
import { needsOf } from './needs.ts';
import { returnFilesToRoot } from './ownership.ts';
import { accountProblems } from './prepare.ts';

/**
 * The files that `config` names must exist, but `master.json` need not. @throws CliError if a hardened master would be
 * root
 */
export async function chooseUser(
  paths: MachinePaths,
  config: MasterConfig,
  progress: Progress,
): Promise<NonNullable<MasterConfig['user']>> {
  const needs = needsOf(config, paths.masterConfig);
  const files = needs.files.filter((file) => file !== paths.masterConfig);
  const problems = (await accountProblems(paths, { ...needs, files })).join('; ');
  if (problems === '') return masterAccountName;
  await returnFilesToRoot(paths);
  if (config.hardened) throw new CliError(`a hardened master must not run as root, but ${problems}`);
  progress.line(
    `  Warning: the master runs as root, because ${problems}. Once that is fixed: "trimast master-user ${masterAccountName}".`,
  );
  return 'root';
}
