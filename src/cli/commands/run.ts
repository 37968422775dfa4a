/** `trimast run`: the programs of this machine, for machines without systemd. Stays until SIGTERM. */
import { existsSync } from 'node:fs';
import { beginAnew, programState } from '../../lib/process/program.ts';
import { CliError } from '../cli-error.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { configOf, supervise } from '../install/supervisor.ts';
import { serviceNames } from '../install/systemd-units.ts';

const lookMs = 5_000;

export async function run(): Promise<void> {
  const paths = new MachinePaths();
  // While a worker is set up there is no agent yet.
  if (!serviceNames.some((service) => existsSync(configOf(paths, service))))
    throw new CliError(
      'this machine belongs to no cluster: "trimast init" makes one, "trimast join" brings it into one',
    );
  const stop = new AbortController();
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => stop.abort());
  followUpgrades();
  await supervise(paths, stop.signal, (line) => process.stdout.write(`${line}\n`));
}

/** A package replaces this program while it runs. It begins again as the new one, with the same process id, and takes over what runs. */
function followUpgrades(): void {
  let wasOutdated = false;
  setInterval(() => {
    const isOutdated = isReplaced();
    // At the first sight of it an archive may not be unpacked yet.
    if (isOutdated && wasOutdated) beginAnew();
    wasOutdated = isOutdated;
  }, lookMs).unref();
}

function isReplaced(): boolean {
  try {
    return programState().outdated;
  } catch {
    // It is being replaced right now.
    return false;
  }
}
