/** Keeps the systemd units consistent with a master that runs under its own account. */
import { existsSync, readFileSync } from 'node:fs';
import { launcher } from '../host/program-paths.ts';
import { run } from '../host/run.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import { capabilityLine, renderUnit, withoutStateDirectory } from '../install/systemd-units.ts';
import { unitFile, writeUnit } from '../install/unit-files.ts';
import type { MasterNeeds } from './needs.ts';

/**
 * Rewrites the master's unit if its capabilities differ, and removes `StateDirectory` from units of an earlier version.
 * It reloads systemd only if a unit changed.
 */
export async function updateUnits(paths: MachinePaths, { capabilities }: MasterNeeds): Promise<void> {
  let isChanged = false;
  for (const service of ['containerd', 'master', 'agent'] as const) {
    if (!existsSync(unitFile(service))) continue;
    const present = readFileSync(unitFile(service), 'utf8');
    const hasOtherCapabilities = service === 'master' && !present.includes(`\n${capabilityLine(capabilities)}\n`);
    const wanted = hasOtherCapabilities
      ? renderUnit(service, paths, { trimast: launcher, containerd: '' }, { capabilities })
      : withoutStateDirectory(present, paths);
    if (wanted === present) continue;
    writeUnit(service, wanted);
    isChanged = true;
  }
  if (isChanged) await run('systemctl', ['daemon-reload']);
}
