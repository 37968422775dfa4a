/** This host's members, read from their configuration files, so that they can be checked while they are down. */

import type { Host } from '../../doctor/inspect-host.ts';
import { readKept } from '../../lib/fs/state-file.ts';
import { inspectFirewalls } from '../../network/firewall/detect.ts';
import { podRanges } from '../../network/pods/plan.ts';
import type { NetworkState } from '../../network/view.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import { nodeHost } from '../../node-agent/node-host.ts';
import { MasterList } from '../../node-agent/session/master-list.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { masterHost } from '../../server/master-host.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import { readAgentConfig } from '../config-file.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import { unitName } from '../install/systemd-units.ts';
import type { LocalMember } from './bundle.ts';

export interface MachineMember extends LocalMember {
  /** @throws ConfigError if the member's configuration is unreadable or invalid */
  host(): Host;
}

export function machineMembers(paths: MachinePaths): MachineMember[] {
  const member = (name: 'master' | 'agent', configFile: string, host: (file: string) => Host) => {
    return {
      name,
      configFile,
      logFile: `${paths.logsDir}/${name}.log`,
      unit: unitName(name),
      host: () => host(configFile),
    };
  };
  return [
    ...(paths.isMaster ? [member('master', paths.masterConfig, localMaster)] : []),
    ...(paths.isWorker ? [member('agent', paths.agentConfig, localNode)] : []),
  ];
}

function localMaster(configFile: string): Host {
  return masterHost(withLocalCopy(loadMasterConfig(configFile)), async () => []);
}

function localNode(configFile: string): Host {
  const config = readAgentConfig(configFile);
  const files = dataPaths(config.dataDir);
  const nodes = (readKept(files.network) as Partial<NetworkState> | undefined)?.objects?.nodes ?? [];
  const problem = 'Check that the agent runs with "hostFirewall" set to "auto", and read its log';
  return {
    ...nodeHost(config, new MasterList(config.masters, files.masters)),
    firewall: async () => ({ firewalls: await inspectFirewalls(), ranges: nodes.flatMap(podRanges), problem }),
  };
}
