/** The host checks of `trimast doctor`, run by `init` and `join` before they change anything. */
import { networkInterfaces } from 'node:os';
import { checkNewFirewall } from '../../doctor/checks/firewall.ts';
import { diagnose } from '../../doctor/diagnose.ts';
import { createInspector } from '../../doctor/inspect-host.ts';
import type { Target } from '../../doctor/types.ts';
import { findProgram } from '../host/detect-runtime.ts';
import type { Progress } from '../progress.ts';
import { type Roles, volumeToolsWarning } from './preflight-rules.ts';
import { type Place, portsOf, refuse } from './prepare.ts';

/** Prints warnings. `master`: the one that is joined. @throws CliError when the disk or the path's MTU fails */
export async function preflight(
  dataDir: string,
  place: Place,
  roles: Roles,
  progress: Progress,
  master?: Target,
): Promise<void> {
  const tools = roles.worker ? volumeToolsWarning((program) => findProgram(program) !== undefined) : undefined;
  if (tools !== undefined) progress.line(`  Warning: ${tools}`);
  const role = roles.master ? 'master' : 'node';
  const report = await createInspector({ ...place, role, dataDir, targets: async () => (master ? [master] : []) })();
  const own = Object.values(networkInterfaces())
    .flat()
    .find((it) => it?.address === place.address);
  const machine = { network: own?.cidr ?? place.address, ports: portsOf(roles), runsPods: roles.worker };
  const findings = [
    ...diagnose([{ ...report, sentAtMs: report.askedAtMs, receivedAtMs: report.answeredAtMs }]),
    ...checkNewFirewall(report.firewall?.firewalls ?? [], machine),
  ];
  for (const { check, severity, message, remedy } of findings) {
    // The master has answered already, and `join` has it probe this machine's ports next.
    if (severity === 'ok' || check === 'ports') continue;
    if (severity === 'failure') refuse(`${message}. ${remedy}`);
    progress.line(`  Warning: ${message}. ${remedy}`);
  }
}
