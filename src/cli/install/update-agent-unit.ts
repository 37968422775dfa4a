/** Adds the shutdown order to an agent unit that an earlier version wrote. */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Logger } from '../../lib/logger.ts';
import { describeError } from '../cli-error.ts';
import { run } from '../host/run.ts';
import { hasSystemd } from './end-program.ts';
import { MachinePaths } from './machine-paths.ts';
import { storageUnits, withShutdownOrder } from './systemd-units.ts';
import { unitFile, writeUnit } from './unit-files.ts';

/** The agent calls it at each start. Never rejects. */
export async function updateAgentUnit(configFile: string, logger: Pick<Logger, 'warn'>): Promise<void> {
  const file = unitFile('agent');
  if (resolve(configFile) !== new MachinePaths().agentConfig || !hasSystemd() || !existsSync(file)) return;
  try {
    const present = readFileSync(file, 'utf8');
    const wanted = withShutdownOrder(present);
    if (wanted === present) return;
    writeUnit('agent', wanted);
    await run('systemctl', ['daemon-reload']);
  } catch (error) {
    logger.warn(
      { reason: describeError(error) },
      `the agent's systemd unit could not be updated, so volumes may lose writes when the host shuts down. Add "After=${storageUnits.join(' ')}" to ${file}, and run "systemctl daemon-reload"`,
    );
  }
}
