/** Finds network paths that silently drop large packets, and machines whose interfaces differ in MTU. */
import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { isMissingTool, runTool } from '../../lib/process/run-tool.ts';
import { findingsOf } from '../findings.ts';
import type { Finding, HostReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('mtu');

/** Returns the address's interface and MTU, or undefined for loopback or an unassigned address. */
export async function readLink(address: string): Promise<HostReport['link']> {
  const [alias] =
    Object.entries(networkInterfaces()).find(([, all]) => all?.some((it) => it.address === address && !it.internal)) ??
    [];
  const name = alias?.split(':')[0];
  if (name === undefined) return undefined;
  try {
    // Prefers `ip`, because /sys may show another network namespace.
    const [{ mtu }] = JSON.parse(await runTool('ip', ['-json', 'link', 'show', 'dev', name])) as [{ mtu: number }];
    return { name, mtu };
  } catch (error) {
    if (!isMissingTool(error)) throw error;
    return { name, mtu: Number(await readFile(`/sys/class/net/${name}/mtu`, 'utf8')) };
  }
}

export function checkMtu(reports: readonly HostReport[]): Finding[] {
  const holes = new Map<string, Finding>();
  for (const { name, address, link, paths = [] } of reports) {
    for (const { host, largestPacketBytes: bytes } of paths) {
      if (bytes === undefined) continue;
      holes.set(
        `${address} ${host}`,
        failure(
          `large packets from ${name} to ${host} are dropped silently; ${bytes} bytes pass`,
          `Let the network deliver ICMP "packet too big", or lower the MTU on all machines ("ip link set ${link?.name ?? 'INTERFACE'} mtu ${bytes}") and recreate their pods`,
        ),
      );
    }
  }
  const findings = [...holes.values()];
  const byMtu = new Map(reports.flatMap(({ name, link }) => (link ? [[link.mtu, name] as const] : [])));
  if (byMtu.size > 1)
    findings.push(
      warning(
        `the machines' MTUs differ: ${[...byMtu].map(([mtu, name]) => `${mtu} on ${name}`).join(', ')}`,
        `Large UDP packets between pods can be lost. Set the MTU to ${Math.min(...byMtu.keys())} on all machines`,
      ),
    );
  const isMeasured = reports.some(({ paths }) => paths?.some(({ roundTripMs }) => roundTripMs !== undefined));
  return findings.length > 0 || !isMeasured ? findings : [ok('full-size packets pass on every open path')];
}
