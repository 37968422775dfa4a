/** Finds the host firewalls that block pod traffic, and builds advice about them for the administrator. Pure. */
import type { Firewall, FirewallStatus } from './types.ts';

/** Returns the firewalls that drop by default and lack Trimast's rules, in an IP family that the pods use. */
export function closedToPods({ firewalls, ranges }: FirewallStatus): Firewall[] {
  const families = ranges.map((range) => (range.includes(':') ? 'ip6' : 'ip'));
  return firewalls.filter(({ closed, family }) => closed.length > 0 && families.some((it) => it === (family ?? it)));
}

/**
 * Whether the firewall drops forwarded packets by default and has no rules, neither Trimast's nor the host's own, that
 * might accept them.
 */
export function dropsAllForwarded({ closed, hasOwnRules }: Firewall): boolean {
  return closed.includes('forward') && !hasOwnRules;
}

export function describeClosed({ name, closed }: Firewall): string {
  return `${name} drops by default (${closed.join(', ')}) and lacks Trimast's rules for pods`;
}

export function podRemedy({ kind }: Firewall, { problem }: FirewallStatus): string {
  const byHand =
    "accept forwarded packets from and to the cluster's pod range, and input from it to port 53 (UDP and TCP) and TCP 6443";
  if (kind === 'nftables') return `Trimast does not edit this table. Make sure that its rules ${byHand}`;
  return problem === undefined ? 'The agent adds them within seconds' : `${problem}. Alternatively, ${byHand}`;
}

/**
 * Returns the commands that open `ports` to `source`, an address or a range, or undefined if no firewall filters that
 * input. For an administrator's own nftables table, the text is an instruction instead.
 */
export function openPortsCommand(
  firewalls: readonly Firewall[],
  source: string,
  ports: readonly number[],
  protocol = 'tcp',
): string | undefined {
  const isIPv6 = source.includes(':');
  const filtering = firewalls.filter(
    ({ filters, family }) => filters.includes('input') && family !== (isIPv6 ? 'ip' : 'ip6'),
  );
  const commands = filtering.map(({ kind, name }) => {
    switch (kind) {
      case 'ufw':
        return `ufw allow proto ${protocol} from ${source} to any port ${ports.join(',')}`;
      case 'firewalld':
        return `firewall-cmd --permanent ${ports.map((port) => `--add-port=${port}/${protocol}`).join(' ')} && firewall-cmd --reload`;
      case 'iptables':
        return `${name} -I INPUT -s ${source} -p ${protocol} -m multiport --dports ${ports.join(',')} -j ACCEPT`;
      default:
        return `add "${isIPv6 ? 'ip6' : 'ip'} saddr ${source} ${protocol} dport { ${ports.join(', ')} } accept" to ${name}`;
    }
  });
  return commands.join('; ') || undefined;
}
