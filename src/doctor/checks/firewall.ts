/**
 * Checks whether host firewalls let pod traffic pass, and lists what a new host's firewall must allow. `ports.ts`
 * reports closed ports between machines. Pure.
 */
import {
  closedToPods,
  describeClosed,
  dropsAllForwarded,
  openPortsCommand,
  podRemedy,
} from '../../network/firewall/advice.ts';
import type { Firewall } from '../../network/firewall/types.ts';
import { tunnelPort } from '../../network/pods/plan.ts';
import { findingsOf, label } from '../findings.ts';
import type { Finding, HostReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('firewall');

export function checkFirewalls(reports: readonly HostReport[]): Finding[] {
  const findings = reports.flatMap(({ firewall: status, ...member }) => {
    if (!status) return [];
    return closedToPods(status).map((it) =>
      (dropsAllForwarded(it) ? failure : warning)(`${label(member)}: ${describeClosed(it)}`, podRemedy(it, status)),
    );
  });
  const withPods = reports.flatMap(({ firewall }) => (firewall?.ranges.length ? [firewall] : []));
  if (findings.length > 0 || withPods.length === 0) return findings;
  const kinds = new Set(withPods.flatMap(({ firewalls }) => firewalls.map(({ kind }) => kind)));
  return [
    ok(
      kinds.size === 0
        ? 'no node drops packets by default'
        : `pod traffic is accepted by ${[...kinds].sort().join(', ')}`,
    ),
  ];
}

export interface NewMachine {
  /** The subnet of the host's interface, where the other hosts probably are. */
  readonly network: string;
  readonly ports: readonly number[];
  readonly runsPods: boolean;
}

/** Lists what a new host's firewall must allow. There is nothing to probe before the host is set up. */
export function checkNewFirewall(firewalls: readonly Firewall[], { network, ports, runsPods }: NewMachine): Finding[] {
  return firewalls.flatMap((firewall) => {
    const tcp = openPortsCommand([firewall], network, ports);
    const udp = runsPods ? `; ${openPortsCommand([firewall], network, [tunnelPort], 'udp')}` : '';
    const findings = tcp
      ? [warning(`${firewall.name} filters incoming connections`, `Unless the ports are open already: ${tcp}${udp}`)]
      : [];
    if (runsPods && firewall.kind === 'nftables')
      findings.push(warning(describeClosed(firewall), podRemedy(firewall, { firewalls, ranges: [] })));
    return findings;
  });
}
