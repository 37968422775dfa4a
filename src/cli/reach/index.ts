/** `reachCluster(options)` returns the cluster that a command acts on, wherever the command runs. */

import { accessSync, constants, existsSync } from 'node:fs';
import { masterAddressProblem } from '../../server/repair/address-watch.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { loadCluster } from '../local-cluster/cluster-file.ts';
import { ClusterPaths, defaultDir } from '../local-cluster/paths.ts';
import { type ClusterOptions, chooseCluster, type Surroundings } from './choose-cluster.ts';
import { folderCluster } from './folder-cluster.ts';
import { machineCluster } from './machine-cluster.ts';
import type { ReachedCluster } from './reached-cluster.ts';
import { remoteCluster } from './remote-cluster.ts';

export type { ClusterOptions } from './choose-cluster.ts';
export type {
  FolderCluster,
  MachineCluster,
  ReachedCluster,
  ReachedMaster,
  RemoteCluster,
} from './reached-cluster.ts';

/** @throws CliError when no cluster can be chosen, or its configuration cannot be read */
export function reachCluster(options: ClusterOptions): ReachedCluster {
  const reached = selectCluster(options);
  const problem = reached.kind === 'machine' ? masterAddressProblem(reached.config) : undefined;
  if (problem !== undefined) process.stderr.write(`warning: ${problem}\n`);
  return reached;
}

/** Like {@link reachCluster}, but without its warnings. */
export function selectCluster(options: ClusterOptions): ReachedCluster {
  const machine = new MachinePaths();
  const choice = chooseCluster(options, surroundings(machine));
  switch (choice.kind) {
    case 'folder': {
      const paths = new ClusterPaths(choice.dir);
      return folderCluster(loadCluster(paths), paths);
    }
    case 'machine':
      return machineCluster(machine);
    case 'kubeconfig':
      return remoteCluster(choice.file);
  }
}

function surroundings(machine: MachinePaths): Surroundings {
  return {
    dir: process.env.TRIMAST_DIR || undefined,
    kubeconfig: process.env.KUBECONFIG || undefined,
    defaultDir,
    hasDefaultCluster: existsSync(new ClusterPaths(defaultDir).clusterFile),
    machine: isClosed(machine.configDir)
      ? 'closed'
      : machine.isMaster
        ? 'master'
        : machine.isWorker
          ? 'worker'
          : undefined,
  };
}

function isClosed(folder: string): boolean {
  if (!existsSync(folder)) return false;
  try {
    accessSync(folder, constants.R_OK | constants.X_OK);
    return false;
  } catch {
    return true;
  }
}
