/** Checks that this version will accept the cluster, before anything restarts. */
import { checkMasterConfig } from '../../server/check-config.ts';
import { knownLevel } from '../../server/cluster-version/levels.ts';
import type { MasterConfig } from '../../server/config.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { CliError } from '../cli-error.ts';
import { readAgentConfig } from '../config-file.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { ReachedCluster } from '../reach/index.ts';
import { quotaProblem } from './quota-problem.ts';
import { levelOf, type Survey } from './survey.ts';

/** @throws CliError that names the problem and its remedy */
export function checkCluster(reached: ReachedCluster, survey: Survey, ignoresQuota: boolean): void {
  if (reached.kind === 'machine') checkHost(reached.paths);
  // With only a kubeconfig, this program need not be the version that is installed on the masters.
  if (reached.kind !== 'kubeconfig' && levelOf(survey) > knownLevel)
    throw new CliError(
      `nothing was restarted: the cluster uses formats that this version cannot read (level ${levelOf(survey)}), so it cannot be rolled back. Install the newer version again, or restore a backup from before the upgrade`,
    );
  const problems = survey.masters.flatMap((master) => quotaProblem(master, configOf(reached, master.name)) ?? []);
  if (problems.length > 0 && !ignoresQuota)
    throw new CliError(
      `nothing was restarted, because the cluster would come back full and refuse writes: ${problems.join('; ')}. Delete objects, add memory or raise storeQuotaBytes in master.json. To upgrade anyway, add --ignore-quota`,
    );
}

/** @throws CliError if this version would refuse a configuration file of this host */
export function checkHost(paths: MachinePaths): void {
  try {
    if (paths.isMaster) checkMasterConfig(paths.masterConfig);
    if (paths.isWorker) readAgentConfig(paths.agentConfig);
  } catch (cause) {
    throw new CliError("nothing was restarted, because this version refuses this host's configuration", { cause });
  }
}

function configOf(reached: ReachedCluster, master: string): MasterConfig | undefined {
  if (reached.kind === 'folder') return loadMasterConfig(reached.paths.configFile(master));
  return reached.kind === 'machine' && reached.config.name === master ? reached.config : undefined;
}
