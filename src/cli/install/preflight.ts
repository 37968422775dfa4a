/** The host checks of `trimast doctor`, run by `init` and `join` before they change anything. */
import { networkInterfaces } from 'node:os';
import { checkNewFirewall } from '../../doctor/checks/firewall.ts';
import { diagnose } from '../../doctor/diagnose.ts';
import { createInspector } from '../../doctor/inspect-host.ts';
import type { Target } from '../../doctor/types.ts';
import { openPortsCommand } from '../../network/firewall/advice.ts';
import { inspectFirewalls } from '../../network/firewall/detect.ts';
import { wireguardPort } from '../../network/wireguard/names.ts';
import type { AgentSettings } from '../../node-agent/config.ts';
import { checkEncryption } from '../host/check-encryption.ts';
import { findProgram } from '../host/detect-runtime.ts';
import type { Progress } from '../progress.ts';
import { type Roles, volumeToolsWarning } from './preflight-rules.ts';
import { type Place, portsOf, refuse } from './prepare.ts';

/**
 * Runs the checks and prints warnings. `master` is the master being joined. @throws CliError when a check other than
 * the port check fails
 */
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
  const machine = { network: networkOf(place), ports: portsOf(roles), runsPods: roles.worker };
  const findings = [
    ...diagnose([{ ...report, sentAtMs: report.askedAtMs, receivedAtMs: report.answeredAtMs }]),
    ...checkNewFirewall(report.firewall?.firewalls ?? [], machine),
  ];
  for (const { check, severity, message, remedy } of findings) {
    // Skips the port check, which has a target only in `join`. There the master has already responded, and it probes
    // this machine's ports next.
    if (severity === 'ok' || check === 'ports') continue;
    if (severity === 'failure') refuse(`${message}. ${remedy}`);
    progress.line(`  Warning: ${message}. ${remedy}`);
  }
}

/**
 * Checks that this host can encrypt pod traffic, and warns if a firewall may block WireGuard. @throws CliError if it
 * cannot encrypt
 */
export async function preflightEncryption(
  place: Place,
  settings: AgentSettings | undefined,
  progress: Progress,
): Promise<void> {
  await checkEncryption(settings);
  // An error is ignored, because `preflight` has already reported a firewall that cannot be read.
  const firewalls = await inspectFirewalls().catch(() => []);
  const command = openPortsCommand(firewalls, networkOf(place), [wireguardPort], 'udp');
  if (command !== undefined)
    progress.line(`  Warning: WireGuard needs UDP ${wireguardPort}. Unless the port is open already: ${command}`);
}

function networkOf({ address }: Place): string {
  const interfaces = Object.values(networkInterfaces()).flat();
  return interfaces.find((it) => it?.address === address)?.cidr ?? address;
}
