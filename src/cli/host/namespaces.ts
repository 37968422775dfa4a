/** Named network namespaces, and the address ranges in use on this host. */
import { existsSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { run, tryRun } from './run.ts';

const namespaceDir = '/run/netns';
/** `f_type` of a file that is a namespace (NSFS_MAGIC). */
const namespaceFilesystem = 0x6e736673;

export function namespacePath(namespace: string): string {
  return join(namespaceDir, namespace);
}

export function namespaceExists(namespace: string): boolean {
  const path = namespacePath(namespace);
  return existsSync(path) && statfsSync(path).type === namespaceFilesystem;
}

/** Returns the IPv4 ranges that this host's addresses and routes cover, without the default route. */
export async function occupiedRanges(): Promise<string[]> {
  const [addresses, routes] = await Promise.all([
    run('ip', ['-4', '-j', 'address']),
    run('ip', ['-4', '-j', 'route', 'show', 'table', 'all']),
  ]);
  const ranges: string[] = [];
  for (const link of JSON.parse(addresses || '[]') as { addr_info?: { local?: string; prefixlen?: number }[] }[]) {
    for (const info of link.addr_info ?? []) if (info.local) ranges.push(`${info.local}/${info.prefixlen ?? 32}`);
  }
  for (const route of JSON.parse(routes || '[]') as { dst?: string }[]) {
    if (route.dst && /^\d/.test(route.dst) && !route.dst.startsWith('0.0.0.0')) ranges.push(route.dst);
  }
  return ranges;
}

export async function removeNamespace(name: string): Promise<void> {
  if (!existsSync(namespacePath(name))) return;
  const result = await tryRun('ip', ['netns', 'delete', name]);
  if (result.exitCode !== 0 && existsSync(namespacePath(name))) {
    throw new Error(`cannot remove network namespace ${name}: ${result.stderr.trim()}`);
  }
}
