/**
 * The default local cluster, and the cluster of this host's master, take precedence over `KUBECONFIG`. Users of kubectl
 * expect the opposite, so a command warns if the variable names another cluster or user, and asks on a terminal before
 * it writes.
 */
import { createInterface } from 'node:readline/promises';
import { type ClusterAccess, loadKubeconfig } from '../../client/kubeconfig.ts';
import { CliError } from '../cli-error.ts';
import { selectCluster } from './index.ts';
import { kubeconfigConflict } from './kubeconfig-conflict.ts';

/** The clusters that a command can act on: any, any through kubectl, those on this host, or only a local cluster. */
export type Reach = 'anywhere' | 'kubectl' | 'host' | 'folder';

/** @throws CliError if the user declines */
export async function confirmCluster(variable: string, needsConfirmation: boolean, reach: Reach): Promise<void> {
  const selected = selectedCluster();
  const conflict = selected && conflictWith(variable, selected.access);
  if (!selected || conflict === undefined || (reach === 'folder' && !selected.isFolder)) return;
  const follow = reach === 'kubectl' ? 'run kubectl directly' : 'pass --kubeconfig "$KUBECONFIG"';
  const advice =
    reach === 'anywhere' || reach === 'kubectl'
      ? `To follow KUBECONFIG, ${follow}; to keep this cluster, pass ${selected.option}.`
      : `It cannot follow KUBECONFIG; to keep this cluster, ${selected.isFolder ? `pass ${selected.option}` : 'unset KUBECONFIG'}.`;
  process.stderr.write(
    `warning: KUBECONFIG names ${conflict}, but this command uses ${selected.description} as administrator. ${advice}\n`,
  );
  if (!needsConfirmation || !process.stdin.isTTY || !process.stderr.isTTY) return;
  using reader = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await reader.question(`Continue with ${selected.description}? (yes/no) `).catch(() => 'no');
  if (!/^y(es)?$/i.test(answer.trim())) throw new CliError('canceled; nothing was changed');
}

function selectedCluster() {
  try {
    const reached = selectCluster({});
    if (reached.kind === 'kubeconfig') return undefined;
    const option = reached.kind === 'folder' ? `--dir ${reached.paths.dir}` : `--kubeconfig ${reached.kubeconfig}`;
    return {
      description: reached.description,
      option,
      isFolder: reached.kind === 'folder',
      access: loadKubeconfig(reached.kubeconfig),
    };
  } catch {
    // The command itself reports the error if it needs a cluster.
    return undefined;
  }
}

function conflictWith(variable: string, selected: ClusterAccess): string | undefined {
  try {
    return kubeconfigConflict(loadKubeconfig(variable), selected);
  } catch (error) {
    return `a file that cannot be used (${(error as Error).message})`;
  }
}
