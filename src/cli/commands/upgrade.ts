/**
 * `trimast upgrade`: restarts the masters and workers so that they run the newly installed package or checkout. It
 * stops at the first failure.
 */
import { CliError } from '../cli-error.ts';
import { parseLife } from '../install/token-life.ts';
import { Progress } from '../progress.ts';
import { type ClusterOptions, reachCluster } from '../reach/index.ts';

export interface UpgradeOptions extends ClusterOptions {
  readonly all?: boolean;
  readonly timeout: string;
}

export async function upgrade({ all = false, timeout, ...options }: UpgradeOptions): Promise<void> {
  const timeoutMs = parseLife(timeout);
  if (timeoutMs === undefined)
    throw new CliError(`--timeout ${timeout}: expected a duration such as 5m`, { exitCode: 2 });
  const reached = reachCluster(options);
  const skipped: string[] = [];
  if (reached.kind === 'folder') {
    const { restartAll } = await import('./restart.ts');
    await restartAll(reached);
  } else {
    const { upgradeMachines } = await import('../upgrade/upgrade-machines.ts');
    await upgradeMachines(reached, { all, timeoutMs, onSkip: (node) => skipped.push(node) }, new Progress());
  }
  const exceptions =
    skipped.length > 0 ? `, except perhaps these nodes, which were not Ready: ${skipped.join(', ')}` : '';
  process.stdout.write(`Every member runs what is installed${exceptions}.\n`);
}
