import { CliError } from '../../cli-error.ts';
import { readAgentConfig, readLoadBalancerConfig } from '../../config-file.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Cluster, Member } from '../topology.ts';
import { writeConfig } from './ensure-member.ts';

/**
 * Writes and validates the member's configuration as its next start would. Does nothing for containerd.
 * @throws CliError if the member would reject it
 */
export async function checkConfig(cluster: Cluster, member: Member, paths: ClusterPaths): Promise<void> {
  if (member.kind === 'containerd') return;
  writeConfig(cluster, member, paths);
  const file = paths.configFile(member.name);
  try {
    if (member.kind === 'master') (await import('../../../server/check-config.ts')).checkMasterConfig(file);
    else if (member.kind === 'agent') readAgentConfig(file);
    else readLoadBalancerConfig(file);
  } catch (cause) {
    const message = `${member.name} would not start again, so nothing was stopped: ${(cause as Error).message}`;
    throw new CliError(message, { cause, exitCode: 2 });
  }
}
