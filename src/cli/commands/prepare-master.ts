/** `trimast prepare-master`: the master's systemd unit runs this as root before each start. */
import { masterAccountName } from '../../lib/fs/master-account.ts';
import { CliError } from '../cli-error.ts';
import { prepareDashboard } from '../dashboard/ensure-pages.ts';
import { hasSystemd } from '../install/end-program.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { needsOf, readUnchecked } from '../master-user/needs.ts';
import { prepareFiles } from '../master-user/prepare.ts';
import { updateUnits } from '../master-user/units.ts';

export async function prepareMaster(): Promise<void> {
  if (process.getuid?.() !== 0) throw new CliError('only root may do this: sudo trimast prepare-master');
  const paths = new MachinePaths();
  const config = readUnchecked(paths.masterConfig);
  if (config.user !== masterAccountName) return;
  const needs = needsOf(config, paths.masterConfig);
  if (hasSystemd()) await updateUnits(paths, needs);
  await prepareDashboard();
  const { warning } = await prepareFiles(paths, needs);
  if (warning === undefined) return;
  process.stderr.write(`trimast: ${warning}\n`);
  // Exits with SIGKILL, because an orderly exit would wait for a thread that hangs in the file system.
  process.kill(process.pid, 'SIGKILL');
}
