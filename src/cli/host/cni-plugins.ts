/** The stock CNI plugins of this host. */
import { copyFileSync, existsSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync, renameDurablySync, syncPathSync } from '../../lib/fs/durable-file.ts';

/** The plugin directories of Debian, the upstream archive, and Fedora and RHEL. */
const directories = ['/usr/lib/cni', '/opt/cni/bin', '/usr/libexec/cni'];

export function stockCniDirectory(root = '/'): string {
  return directories.find((directory) => existsSync(join(root, directory, 'ptp'))) ?? directories[0]!;
}

/**
 * Copies the stock plugins that `to` lacks. containerd reads plugins from one directory, and other pod networks expect
 * the stock plugins beside their own. Links would not do: they would dangle inside the pod that installs its plugin
 * there.
 */
export function copyMissingPlugins(from: string, to: string): void {
  makeDirectorySync(to, 0o777);
  for (const name of readdirSync(from)) {
    const [source, target] = [join(from, name), join(to, name)];
    if (lstatSync(target, { throwIfNoEntry: false }) || !statSync(source, { throwIfNoEntry: false })?.isFile())
      continue;
    copyFileSync(source, `${target}.tmp`);
    syncPathSync(`${target}.tmp`);
    renameDurablySync(`${target}.tmp`, target);
  }
}
