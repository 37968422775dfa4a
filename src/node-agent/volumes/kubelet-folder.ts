/**
 * The directory that pods see as `/var/lib/kubelet`, with drivers' sockets and the volumes that they mount. It is
 * inside the agent's data directory, because several agents may share a host. A hostPath in the standard location is
 * redirected here.
 */
import { mkdir } from 'node:fs/promises';
import { join, normalize } from 'node:path';
import { shareMounts } from './shared-mounts.ts';

const USUAL = '/var/lib/kubelet';

export class KubeletFolder {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  /** The directory of the plugins' registration sockets. */
  get registrations(): string {
    return join(this.root, 'plugins_registry');
  }

  /** The directory of the agent's `kubelet.sock` for device plugins, and of the plugins' own sockets. */
  get devicePlugins(): string {
    return join(this.root, 'device-plugins');
  }

  get podResources(): string {
    return join(this.root, 'pod-resources');
  }

  get pods(): string {
    return join(this.root, 'pods');
  }

  get plugins(): string {
    return join(this.root, 'plugins');
  }

  /** Maps a path in `/var/lib/kubelet` to this directory. Other paths are returned unchanged. */
  onNode(path: string): string {
    return isBelow(path, USUAL) ? join(this.root, normalize(path).slice(USUAL.length)) : path;
  }

  /** Maps a path in this directory to the one that pods see. */
  inPods(path: string): string {
    return isBelow(path, this.root) ? join(USUAL, normalize(path).slice(this.root.length)) : path;
  }

  /** Creates the directory as a shared mount, so that mounts from drivers' pods propagate to the host. */
  async open(): Promise<void> {
    for (const folder of [this.registrations, this.pods, this.plugins])
      await mkdir(folder, { recursive: true, mode: 0o750 });
    await shareMounts(this.root);
  }
}

function isBelow(path: string, folder: string): boolean {
  const plain = normalize(path);
  return plain === folder || plain.startsWith(`${folder}/`);
}
