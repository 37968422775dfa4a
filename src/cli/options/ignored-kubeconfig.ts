/**
 * Before a command runs, warns if it will ignore a `KUBECONFIG` that names another cluster or user; see
 * `reach/confirm-cluster.ts`.
 */
import type { Command } from 'commander';
import { fullName } from './command-tree.ts';
import { onlyReads } from './read-only-commands.ts';

/** These commands take `--kubeconfig` and follow `KUBECONFIG` without looking for a local cluster. */
const followingKubeconfig = ['controllers', 'scheduler'];

/** @throws CliError if the user declines */
export async function checkIgnoredKubeconfig(command: Command): Promise<void> {
  const variable = process.env.KUBECONFIG;
  const { dir, kubeconfig, yes, dryRun } = command.optsWithGlobals();
  if (!variable || dir !== undefined || kubeconfig !== undefined) return;
  const name = fullName(command).replace(/^\S+ /, '');
  const selectsCluster =
    name === 'kubectl'
      ? !namesKubeconfig(command.args)
      : !followingKubeconfig.includes(name) &&
        command.options.some(({ long, hidden }) => long === '--kubeconfig' && !hidden);
  if (!selectsCluster) return;
  const isDryRun = Boolean(dryRun) && dryRun !== 'none';
  const { confirmCluster } = await import('../reach/confirm-cluster.ts');
  await confirmCluster(variable, !yes && !isDryRun && !onlyReads(name, command.args), name === 'kubectl');
}

/** Whether kubectl's arguments include `--kubeconfig`. Arguments after `--` belong to a command in a container. */
function namesKubeconfig(args: readonly string[]): boolean {
  const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  return own.some((arg) => /^--kubeconfig(=|$)/.test(arg));
}
