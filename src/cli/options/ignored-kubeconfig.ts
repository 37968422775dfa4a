/**
 * Before a command runs, warns if it will ignore a `KUBECONFIG` that names another cluster or user; see
 * `reach/confirm-cluster.ts`.
 */
import type { Command } from 'commander';
import type { Reach } from '../reach/confirm-cluster.ts';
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
  const reach = reachOf(name, command);
  if (!reach) return;
  const isDryRun = Boolean(dryRun) && dryRun !== 'none';
  const { confirmCluster } = await import('../reach/confirm-cluster.ts');
  await confirmCluster(variable, !yes && !isDryRun && !onlyReads(name, command.args), reach);
}

/** Returns undefined if the command selects no cluster, or if the user could not mistake which one it selects. */
function reachOf(name: string, { args, options }: Command): Reach | undefined {
  if (name === 'kubectl') return namesKubeconfig(args) ? undefined : 'kubectl';
  if (name === 'up' || followingKubeconfig.includes(name)) return undefined;
  const kubeconfig = options.find(({ long }) => long === '--kubeconfig');
  if (kubeconfig) return kubeconfig.hidden ? 'host' : 'anywhere';
  if (name === 'image load') return 'host';
  return options.some(({ long }) => long === '--dir') ? 'folder' : undefined;
}

/** Whether kubectl's arguments include `--kubeconfig`. Arguments after `--` belong to a command in a container. */
function namesKubeconfig(args: readonly string[]): boolean {
  const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  return own.some((arg) => /^--kubeconfig(=|$)/.test(arg));
}
