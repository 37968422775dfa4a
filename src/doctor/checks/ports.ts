/** Reports the ports and tunnels of other members that a member probed and could not reach. Pure. */
import { openPortsCommand } from '../../network/firewall/advice.ts';
import { tunnelPort } from '../../network/pods/plan.ts';
import { findingsOf, label } from '../findings.ts';
import type { Finding, HostReport } from '../types.ts';

const { ok, failure } = findingsOf('ports');
const maxNamedSources = 5;
const reasons: Readonly<Record<string, string>> = {
  timeout: 'no answer',
  silent: 'it accepts connections but does not answer',
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'no route',
};

export function checkPorts(reports: readonly HostReport[]): Finding[] {
  const probes = reports.flatMap((from) => (from.paths ?? []).map((path) => ({ ...path, from })));
  if (probes.length === 0) return [];
  const failed = probes.filter(({ error }) => error !== undefined);
  if (failed.length === 0) {
    const slowestMs = probes.reduce((most, { roundTripMs = 0 }) => Math.max(most, roundTripMs), 0);
    return [ok(`all ${probes.length} probed paths are open; the slowest connected in ${slowestMs.toFixed(0)} ms`)];
  }
  const groups = Map.groupBy(failed, ({ host, port, tunnelAddress }) => `${host} ${tunnelAddress ? 'tunnel' : port}`);
  return [...groups.values()].map((group) => {
    const { host, port: tcpPort, tunnelAddress, tunnelPort: udpPort = tunnelPort, error = '', from } = group[0]!;
    const [protocol, port] = tunnelAddress ? (['udp', udpPort] as const) : (['tcp', tcpPort] as const);
    const members = reports.filter(({ address }) => address === host);
    // Prefers a report that includes the firewall. A master that runs as its own user cannot read the rules, but an
    // agent on the same host can.
    const target = members.find(({ firewall }) => firewall?.firewalls.length) ?? members[0];
    const sources = group
      .slice(0, maxNamedSources)
      .map((probe) => label(probe.from))
      .join(', ');
    const more = group.length > maxNamedSources ? ` and ${group.length - maxNamedSources} more` : '';
    const command = openPortsCommand(target?.firewall?.firewalls ?? [], from.address, [port], protocol);
    return failure(
      `${protocol.toUpperCase()} ${port} of ${target ? `${target.name} (${host})` : host} is not reachable from ${sources}${more}: ${reasons[error] ?? error}`,
      error === 'silent'
        ? `The process on ${host} is stopped or overloaded: check its CPU, memory and log`
        : `Check that Trimast runs on ${host}, and open the port to all machines in firewalls and security groups${command ? `. There, for example: ${command}` : ''}`,
    );
  });
}
