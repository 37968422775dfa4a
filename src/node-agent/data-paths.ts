/** Most paths in an agent's `dataDir`. Volumes, registry blobs and a few others are defined where they are used. */
import { join } from 'node:path';

export function dataPaths(dataDir: string) {
  return {
    pods: join(dataDir, 'pods'),
    /** The mount point of a tmpfs, which keeps pods' secret data off the disk. */
    secrets: join(dataDir, 'secrets'),
    ipam: join(dataDir, 'ipam'),
    wanted: join(dataDir, 'wanted.json'),
    network: join(dataDir, 'network.json'),
    /** The node's WireGuard private keys, while pod traffic is encrypted. */
    wireguard: join(dataDir, 'wireguard'),
    /** The directory that pods see as /var/lib/kubelet. */
    kubelet: join(dataDir, 'kubelet'),
    /** The assignments of devices to pods. */
    devices: join(dataDir, 'devices'),
    images: join(dataDir, 'images.json'),
    /** containerd's registry configuration (`config_path`). */
    registries: join(dataDir, 'registries'),
    /** The state of volume leases, for the next agent process and for the watchdog. */
    volumeLease: join(dataDir, 'volume-lease'),
    /** The assignments of the static CPU policy. */
    cpus: join(dataDir, 'cpus.json'),
    masters: join(dataDir, 'masters.json'),
    revocations: join(dataDir, 'revocations.json'),
    logs: join(dataDir, 'logs'),
  };
}
