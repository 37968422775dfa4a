/**
 * Selects the local cluster for commands that act on its processes and files: `--dir`, else TRIMAST_DIR, else the
 * default directory.
 */
import { CliError } from '../cli-error.ts';
import type { ClusterOptions } from '../reach/choose-cluster.ts';
import { reachCluster } from '../reach/index.ts';
import { ClusterPaths, defaultDir } from './paths.ts';
import type { Cluster } from './topology.ts';

export interface DirOption extends ClusterOptions {}

export function clusterPaths(options: DirOption): ClusterPaths {
  return new ClusterPaths(options.dir ?? process.env.TRIMAST_DIR ?? defaultDir);
}

/** @throws CliError when there is no cluster, or it is a multi-host cluster */
export function openCluster(options: DirOption): { cluster: Cluster; paths: ClusterPaths } {
  const reached = reachCluster(options);
  if (reached.kind === 'folder') return { cluster: reached.cluster, paths: reached.paths };
  throw new CliError(
    `this command is for clusters that "trimast up" created, but ${reached.description} is installed on hosts. On a host with systemd, manage the service ` +
      'trimast-master or trimast-agent with "systemctl start|stop|restart|kill" and "journalctl -u"',
    { exitCode: 2 },
  );
}

/** @throws CliError if the cluster has real containers and the user is not root */
export function requireRights(cluster: Cluster): void {
  if (cluster.runtime === 'containerd' && process.getuid?.() !== 0) {
    throw new CliError('this cluster has network namespaces and containers: run the command as root');
  }
}
