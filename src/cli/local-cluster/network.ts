/**
 * The hosts of a cluster on one machine: a bridge, and for each host a network namespace joined to it. Level-based: what is there is kept,
 * what is missing is made, so that the same call repairs a half-made network and brings one back after a reboot.
 */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync } from 'node:fs';
import { removeDevices } from '../../network/wireguard/device.ts';
import { hostAt, lengthOf } from '../host/cidr.ts';
import { namespaceExists, namespacePath, removeNamespace } from '../host/namespaces.ts';
import { run, tryRun } from '../host/run.ts';
import { disableNat, enableNat, forwardingFile, restoreForwarding } from './nat.ts';
import { type Cluster, ipv6AddressOf, type Member } from './topology.ts';

/** Members with a namespace of their own, one per namespace. */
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
    // The old pair led into a namespace that is gone.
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
 * Of an IPv4 or IPv6 address. Who takes the address of a host that left has its hardware address, too: others would go on sending to the old one
 * for up to half a minute.
 */
export function hardwareAddress(address: string): string {
  const digest = createHash('sha256').update(address).digest('hex');
  // Locally administered, for one receiver.
  return `02:${digest.slice(0, 10).match(/../g)!.join(':')}`;
}

/** Nobody else has our addresses, so none has to be tried out before it is used. */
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

/** Removes everything that {@link ensureNetwork} may have made; what is missing already is fine. */
export async function removeNetwork(cluster: Cluster): Promise<void> {
  const { bridge } = cluster.network;
  if (!bridge) return;
  await Promise.all([...hosts(cluster).map(removeHost), removeLink(bridge), disableNat(bridge)]);
  restoreForwarding();
}

/** Of one host that is no part of the cluster any more. */
export async function removeHost(host: Member): Promise<void> {
  if (!host.namespace) return;
  // A running `wireguard-go` would keep the namespace alive.
  if (host.kind !== 'master' && namespaceExists(host.namespace)) await removeDevices(namespacePath(host.namespace));
  await Promise.all([removeLink(host.hostInterface!), removeNamespace(host.namespace)]);
}

async function removeLink(name: string): Promise<void> {
  if (!existsSync(`/sys/class/net/${name}`)) return;
  const result = await tryRun('ip', ['link', 'delete', name]);
  if (result.exitCode !== 0 && existsSync(`/sys/class/net/${name}`)) {
    throw new Error(`remove interface ${name}: ${result.stderr.trim()}`);
  }
}
