/** `trimast run`: supervises this host's services where there is no systemd. Runs until SIGTERM or SIGINT. */
import { existsSync } from 'node:fs';
import { beginAnew, programState } from '../../lib/process/program.ts';
import { CliError } from '../cli-error.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { configOf, supervise } from '../install/supervisor.ts';
import { serviceNames } from '../install/systemd-units.ts';

const lookMs = 5_000;

export async function run(): Promise<void> {
  const paths = new MachinePaths();
  // Looks for the configuration of any service, because a worker that is being set up has no agent configuration yet.
  if (!serviceNames.some((service) => existsSync(configOf(paths, service))))
    throw new CliError(
      'this machine belongs to no cluster: create one with "trimast init", or join one with "trimast join"',
    );
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop.abort());
  followUpgrades();
  await supervise(paths, stop.signal, (line) => process.stdout.write(`${line}\n`));
}

/**
 * When a package upgrade replaces this program, re-executes it with the same process ID. The new version adopts the
 * running services.
 */
function followUpgrades(): void {
  let wasOutdated = false;
  setInterval(() => {
    const isOutdated = isReplaced();
    // Restarts only after two consecutive checks have found a new version, because an archive may still be unpacking.
    if (isOutdated && wasOutdated) beginAnew();
    wasOutdated = isOutdated;
  }, lookMs).unref();
}

function isReplaced(): boolean {
  try {
    return programState().outdated;
  } catch {
    // The program's files cannot be read, as while they are being replaced. The next check tries again.
    return false;
  }
}
