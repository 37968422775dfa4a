/** Decides from this host's files what is left to do for a setup file. It changes nothing. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isSameAddress } from '../../../server/certificates/reserved-names.ts';
import { knownMembers } from '../../../server/cluster/member-directory.ts';
import { machinePorts } from '../../../server/join/machine-ports.ts';
import { loadMasterConfig, splitAddress } from '../../../server/load-config.ts';
import { withLocalCopy } from '../../../server/settings/local-copy.ts';
import { CliError } from '../../cli-error.ts';
import { readAgentConfig } from '../../config-file.ts';
import type { MachinePaths } from '../machine-paths.ts';
import type { UnfinishedSetup } from '../unfinished-setup.ts';
import { differences, type Installed, sharesMaster, type Wanted } from './differences.ts';
import { requireSameCluster } from './same-cluster.ts';
import { listedAddress, type SetupFile } from './setup-file.ts';

export type HostState = 'new' | 'interrupted' | 'complete';

/** @throws CliError if the host is set up otherwise than `file` describes */
export function hostState(
  paths: MachinePaths,
  file: string,
  wanted: Wanted,
  unfinished: UnfinishedSetup<unknown>,
): HostState {
  if (!paths.isMaster && !paths.isWorker) return 'new';
  const installed = readInstalled(paths);
  if (unfinished.plan !== undefined && sharesMaster(wanted.setup, installed)) return 'interrupted';
  const lines = differences(wanted, installed).map((line) => `\n  ${line}`);
  if (unfinished.exists)
    throw new CliError(
      `a setup of this host with other options was interrupted, and nothing was changed now: repeat that command to finish it${lines.join('')}`,
    );
  if (lines.length === 0) return 'complete';
  throw new CliError(
    `this host is set up otherwise than ${file} describes, and nothing was changed:${lines.join('')}\n` +
      'The file applies only to a new host. Correct it, or change the host through its configuration in /etc/trimast and "trimast config set"',
  );
}

/**
 * Returns the output for a host that matches the file. `own` are its addresses.
 * @throws CliError if the listed masters belong to another cluster
 */
export async function confirmComplete(
  paths: MachinePaths,
  file: string,
  setup: SetupFile,
  own: readonly string[],
): Promise<string> {
  const listed = listedAddress(setup, own);
  const others = setup.masters.filter((one) => !isSameAddress(one, listed));
  const { master, agent } = readInstalled(paths);
  const warning = await requireSameCluster(
    readFileSync((master ?? agent)!.tls.caFile, 'utf8'),
    others.map((host) => ({ host, port: machinePorts.api })),
  );
  const message = `This host is already set up as ${file} describes. Nothing was changed, and the file's tokens were not used.`;
  return warning === undefined ? message : `${message}\n${warning}`;
}

function readInstalled(paths: MachinePaths): Installed {
  const master = paths.isMaster ? withLocalCopy(loadMasterConfig(paths.masterConfig)) : undefined;
  const agent = paths.isWorker ? readAgentConfig(paths.agentConfig) : undefined;
  const endpoints = master ? knownMembers(master).map(({ raftAddress }) => raftAddress) : (agent?.masters ?? []);
  return { master, agent, masters: endpoints.map((endpoint) => splitAddress(endpoint).host) };
}

/**
 * @throws CliError if a master's data is on this host, as on a data disk that was attached to a re-created VM. Such a
 * host is not empty, and the rollback of a failed setup would delete that data.
 */
export function requireNoMasterData({ masterData }: MachinePaths): void {
  if (!existsSync(masterData) || readdirSync(masterData).every((name) => name === 'lost+found')) return;
  throw new CliError(
    `${masterData} holds the data of an earlier master, so an unattended setup does not touch this host. Restore that master's /etc/trimast, or move the data away`,
  );
}
