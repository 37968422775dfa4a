/** Accesses the cluster of which this host is a master, through its configuration. The master need not be running. */

import { knownMembers } from '../../server/cluster/member-directory.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { withLocalCopy } from '../../server/settings/local-copy.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import { identityOf } from './folder-cluster.ts';
import { MasterQuestions } from './master-questions.ts';
import type { MachineCluster, ReachedMaster } from './reached-cluster.ts';

/** @throws ConfigError for an invalid configuration */
export function machineCluster(paths: MachinePaths): MachineCluster {
  const config = loadMasterConfig(paths.masterConfig);
  const identity = identityOf(config.tls);
  const masters: readonly ReachedMaster[] = knownMembers(config);
  return {
    kind: 'machine',
    config,
    paths,
    description: `the cluster of this machine (${paths.masterConfig})`,
    identity,
    masters: async () => masters,
    async api() {
      const { apiAddress } = await servingMaster(masters, identity, config.memberId);
      return { ...identity, server: `https://${apiAddress}`, namespace: 'default' };
    },
    kubeconfig: paths.kubeconfig,
    pkiDir: paths.pkiDir,
    backupsDir: paths.backupsDir,
    get backup() {
      return withLocalCopy(config).backup;
    },
  };
}

/** Returns this host's master, unless it knows no leader and another master does. */
async function servingMaster(
  masters: readonly ReachedMaster[],
  identity: MachineCluster['identity'],
  ownId: number,
): Promise<ReachedMaster> {
  const questions = new MasterQuestions(masters, identity);
  try {
    const answers = await questions.askAll();
    const serving = masters.filter(({ name }) => answers.get(name)?.leaderId);
    const own = masters.find(({ id }) => id === ownId) ?? masters[0]!;
    return serving.includes(own) ? own : (serving[0] ?? own);
  } finally {
    questions.close();
  }
}
