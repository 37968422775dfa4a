/**
 * Creates a local cluster's network: a bridge, and a network namespace for each host. It keeps what exists and creates
 * what is missing, so the same call repairs a partial network and restores one after a reboot.
 */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { removeDevices } from '../../network/wireguard/device.ts';
import { hostAt, lengthOf } from '../host/cidr.ts';
import { namespaceExists, namespacePath, removeNamespace } from '../host/namespaces.ts';
import { run, tryRun } from '../host/run.ts';
import { disableNat, enableNat, forwardingFile, restoreForwarding } from './nat.ts';
import { type Cluster, ipv6AddressOf, type Member } from './topology.ts';

/** Returns one member for each network namespace. */
function hosts(cluster: Cluster): Member[] {
  const byNamespace = new Map<string, Member>();
  for (const member of cluster.members) if (member.namespace) byNamespace.set(member.namespace, member);
  return [...byNamespace.values()];
}

export async function ensureNetwork(cluster: Cluster): Promise<void> {
  const { bridge, hostCidr } = cluster.network;
  if (!bridge || !hostCidr) return;
  const gateway = hostAt(hostCidr, 1);
  const interfaces = new Set(readdirSync('/sys/class/net'));
  const lines: string[] = [];
  if (!interfaces.has(bridge)) lines.push(`link add ${bridge} type bridge`);
  lines.push(setAddress(gateway, lengthOf(hostCidr), bridge), `link set ${bridge} up`);
  const gateway6 = ipv6AddressOf(cluster, gateway);
  if (gateway6) lines.push(setAddress(gateway6, '/64', bridge));
  for (const host of hosts(cluster)) {
    if (namespaceExists(host.namespace!)) continue;
    if (existsSync(namespacePath(host.namespace!))) lines.push(`netns delete ${host.namespace}`);
    // The old veth pair led into a namespace that no longer exists.
    if (interfaces.delete(host.hostInterface!)) lines.push(`link delete ${host.hostInterface}`);
    lines.push(`netns add ${host.namespace}`);
  }
  for (const host of hosts(cluster)) {
    if (!interfaces.has(host.hostInterface!)) {
      const hardware = hardwareAddress(host.address);
      lines.push(`link add ${host.hostInterface} type veth peer name eth0 address ${hardware} netns ${host.namespace}`);
    }
    lines.push(`link set ${host.hostInterface} master ${bridge} up`);
  }
  await run('ip', ['-batch', '-'], `${lines.join('\n')}\n`);
  await Promise.all([...hosts(cluster).map((host) => configureHost(cluster, host)), enableNat(bridge, hostCidr)]);
}

/**
 * Derives a MAC address from an IPv4 or IPv6 address. A host that reuses an address thus gets the same MAC; otherwise
 * neighbors would send to the old one for up to 30 seconds.
 */
export function hardwareAddress(address: string): string {
  const digest = createHash('sha256').update(address).digest('hex');
  // The prefix 02 marks a locally administered unicast address.
  return `02:${digest.slice(0, 10).match(/../g)!.join(':')}`;
}

/**
 * Returns the `ip` command that sets an address. IPv6 duplicate address detection is skipped, because the addresses are
 * unique.
 */
function setAddress(address: string, length: string, device: string): string {
  return `address replace ${address}${length} dev ${device}${address.includes(':') ? ' nodad' : ''}`;
}

async function configureHost(cluster: Cluster, host: Member): Promise<void> {
  const hostCidr = cluster.network.hostCidr!;
  const gateway = hostAt(hostCidr, 1);
  const address6 = ipv6AddressOf(cluster, host.address);
  const lines = [
    'link set lo up',
    setAddress(host.address, lengthOf(hostCidr), 'eth0'),
    'link set eth0 up',
    `route replace default via ${gateway}`,
    ...(address6
      ? [setAddress(address6, '/64', 'eth0'), `route replace default via ${ipv6AddressOf(cluster, gateway)}`]
      : []),
  ];
  // Pods are routed, not bridged: a worker forwards between them and the other workers.
  const script = `ip -batch - && echo 1 > ${forwardingFile}`;
  await run('nsenter', [`--net=${namespacePath(host.namespace!)}`, 'sh', '-c', script], `${lines.join('\n')}\n`);
}

/** Removes everything that {@link ensureNetwork} may have created. Missing parts are ignored. */
export async function removeNetwork(cluster: Cluster): Promise<void> {
  const { bridge } = cluster.network;
  if (!bridge) return;
  await Promise.all([...hosts(cluster).map(removeHost), removeLink(bridge), disableNat(bridge)]);
  restoreForwarding();
}

/** Removes the network of a host that has left the cluster. */
export async function removeHost(host: Member): Promise<void> {
  if (!host.namespace) return;
  // Removes a worker's WireGuard devices first, because a running `wireguard-go` would keep the namespace alive.
  if (host.kind !== 'master' && namespaceExists(host.namespace)) await removeDevices(namespacePath(host.namespace));
  await Promise.all([removeLink(host.hostInterface!), removeNamespace(host.namespace)]);
}

async function removeLink(name: string): Promise<void> {
  if (!existsSync(`/sys/class/net/${name}`)) return;
  const result = await tryRun('ip', ['link', 'delete', name]);
  if (result.exitCode !== 0 && existsSync(`/sys/class/net/${name}`)) {
    throw new Error(`cannot remove interface ${name}: ${result.stderr.trim()}`);
  }
}
