/**
 * The locations of containerd's CNI configuration and plugins, as the manifests of third-party pod networks expect them
 * and as this node has them. Pure.
 */
import { join, normalize } from 'node:path';

export const standardCni = { confDir: '/etc/cni/net.d', binDir: '/opt/cni/bin' } as const;

export interface CniDirectories {
  readonly confDir: string;
  readonly binDir: string;
}

/**
 * Maps a `hostPath` in a standard CNI directory to this node's own directory, because the nodes of a local cluster
 * share one file system.
 */
export function cniPathOnNode(path: string, own: CniDirectories): string {
  const plain = normalize(path);
  for (const name of ['confDir', 'binDir'] as const)
    if (`${plain}/`.startsWith(`${standardCni[name]}/`)) return join(own[name], plain.slice(standardCni[name].length));
  return path;
}
