/**
 * What pods know as `/var/lib/kubelet`: drivers and their sockets, and the volumes that drivers mount. It lies in the agent's own folder, because several
 * agents may share a machine. Manifests name the usual path, so a hostPath at or below it leads here.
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

  /** Sockets by which plugins make themselves known. */
  get registrations(): string {
    return join(this.root, 'plugins_registry');
  }

  /** The agent's `kubelet.sock` for device plugins, and their own sockets. */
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

  /** Where a path lies that somebody names; others than those below `/var/lib/kubelet` lie where they say. */
  onNode(path: string): string {
    return isBelow(path, USUAL) ? join(this.root, normalize(path).slice(USUAL.length)) : path;
  }

  /** What pods call a path of ours. */
  inPods(path: string): string {
    return isBelow(path, this.root) ? join(USUAL, normalize(path).slice(this.root.length)) : path;
  }

  /** Makes it, and lets mounts that drivers make in their pods appear on the node. */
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
