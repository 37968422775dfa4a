/** Where containerd's CNI configuration and plugins are, for the manifests of other pod networks. Pure. */
import { join, normalize } from 'node:path';

export const standardCni = { confDir: '/etc/cni/net.d', binDir: '/opt/cni/bin' } as const;

export interface CniDirectories {
  readonly confDir: string;
  readonly binDir: string;
}

/** Leads a `hostPath` at or below a standard directory to this node's. Nodes of a local cluster share one file system. */
export function cniPathOnNode(path: string, own: CniDirectories): string {
  const plain = normalize(path);
  for (const name of ['confDir', 'binDir'] as const)
    if (`${plain}/`.startsWith(`${standardCni[name]}/`)) return join(own[name], plain.slice(standardCni[name].length));
  return path;
}
