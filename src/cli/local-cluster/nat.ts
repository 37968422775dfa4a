/**
 * Lets a local cluster's hosts reach other networks, to pull images, through this host's address. It adds a NAT table,
 * enables forwarding, and adds accept rules if a firewall such as Docker's drops forwarded packets. The table and the
 * rules are removed with the cluster, and forwarding is restored with the last cluster.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { findProgram } from '../host/detect-runtime.ts';
import { run, tryRun } from '../host/run.ts';

export const forwardingFile = '/proc/sys/net/ipv4/ip_forward';
/** Records that forwarding was off before the first cluster enabled it. */
const forwardingMarker = '/run/trimast-enabled-forwarding';

/** Only IPv4 gets NAT: a host that forwards IPv6 would ignore router advertisements. */
export async function enableNat(bridge: string, hostCidr: string): Promise<void> {
  if (hostCidr.includes(':')) return;
  await Promise.all([run('nft', ['-f', '-'], natTable(bridge, hostCidr)), acceptForwarded(bridge)]);
  if (readFileSync(forwardingFile, 'utf8').trim() === '1') return;
  writeFileSync(forwardingMarker, '');
  writeFileSync(forwardingFile, '1');
}

/**
 * Returns the NAT rules. Packets that leave through the bridge stay in the cluster and are not masqueraded: with
 * bridge-nf-call-iptables set to 1, a host's packets to another host's pod pass this chain, and the pod must see the
 * sender's address.
 */
export function natTable(bridge: string, hostCidr: string): string {
  return `table ip ${bridge}
delete table ip ${bridge}
table ip ${bridge} {
  chain postrouting {
    type nat hook postrouting priority srcnat;
    oifname != "${bridge}" ip saddr ${hostCidr} ip daddr != ${hostCidr} masquerade
  }
}
`;
}

export async function disableNat(bridge: string): Promise<void> {
  await Promise.all([
    tryRun('nft', ['-f', '-'], `table ip ${bridge}\ndelete table ip ${bridge}\n`),
    refuseForwarded(bridge),
  ]);
}

/**
 * Turns forwarding off if a cluster enabled it and no cluster remains. Call this after the cluster's bridge is removed.
 */
export function restoreForwarding(): void {
  const othersLeft = readdirSync('/sys/class/net').some((name) => /^tm[0-9a-f]{6}$/.test(name));
  if (othersLeft || !existsSync(forwardingMarker)) return;
  writeFileSync(forwardingFile, '0');
  rmSync(forwardingMarker);
}

/**
 * Adds accept rules to the iptables FORWARD chain if its policy is DROP. An accept in another table would not override
 * that drop.
 */
async function acceptForwarded(bridge: string): Promise<void> {
  if (!findProgram('iptables')) return;
  const { stdout } = await tryRun('iptables', ['--wait', '-S', 'FORWARD']);
  if (!stdout.includes('-P FORWARD DROP')) return;
  for (const rule of forwardRules(bridge)) {
    if (stdout.includes(`-A FORWARD ${rule.join(' ')}\n`)) continue;
    await run('iptables', ['--wait', '-I', 'FORWARD', ...rule]);
  }
}

async function refuseForwarded(bridge: string): Promise<void> {
  if (!findProgram('iptables')) return;
  const { stdout } = await tryRun('iptables', ['--wait', '-S', 'FORWARD']);
  for (const rule of forwardRules(bridge)) {
    if (stdout.includes(`-A FORWARD ${rule.join(' ')}\n`))
      await tryRun('iptables', ['--wait', '-D', 'FORWARD', ...rule]);
  }
}

function forwardRules(bridge: string): string[][] {
  return [
    ['-i', bridge, '-j', 'ACCEPT'],
    ['-o', bridge, '-j', 'ACCEPT'],
  ];
}
