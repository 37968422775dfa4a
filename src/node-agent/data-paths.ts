/** What lies where in an agent's `dataDir`. */
import { join } from 'node:path';

/** Where below an agent's data folder things lie. */
export function dataPaths(dataDir: string) {
  return {
    pods: join(dataDir, 'pods'),
    /** A file system in memory is mounted here. */
    secrets: join(dataDir, 'secrets'),
    ipam: join(dataDir, 'ipam'),
    wanted: join(dataDir, 'wanted.json'),
    network: join(dataDir, 'network.json'),
    /** The node's private keys, while pod traffic is encrypted. */
    wireguard: join(dataDir, 'wireguard'),
    /** What pods know as /var/lib/kubelet. */
    kubelet: join(dataDir, 'kubelet'),
    /** Which pod has which device. */
    devices: join(dataDir, 'devices'),
    images: join(dataDir, 'images.json'),
    /** What containerd reads of registries (`config_path`). */
    registries: join(dataDir, 'registries'),
    /** What the next agent and a watchdog have to know of volumes that move when the node is lost. */
    volumeLease: join(dataDir, 'volume-lease'),
    /** The assignments of the static CPU policy. */
    cpus: join(dataDir, 'cpus.json'),
    masters: join(dataDir, 'masters.json'),
    revocations: join(dataDir, 'revocations.json'),
    logs: join(dataDir, 'logs'),
  };
}
