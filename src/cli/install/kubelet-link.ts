/** `/var/lib/kubelet` as a link to the agent's directory, for node software that uses the path on the host itself. */
import { lstatSync, readlinkSync, symlinkSync, unlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncDirectorySync } from '../../lib/fs/durable-file.ts';
import { dataPaths } from '../../node-agent/data-paths.ts';
import type { MachinePaths } from './machine-paths.ts';

const linkOf = (paths: MachinePaths): string => join(paths.root, 'var/lib/kubelet');

/** Creates the link, unless a file, directory or link already exists at that path. */
export function linkKubeletDirectory(paths: MachinePaths): void {
  const link = linkOf(paths);
  if (lstatSync(link, { throwIfNoEntry: false })) return;
  symlinkSync(dataPaths(paths.agentData).kubelet, link);
  syncDirectorySync(dirname(link));
}

export function unlinkKubeletDirectory(paths: MachinePaths): void {
  const link = linkOf(paths);
  const isLink = lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink();
  if (isLink && readlinkSync(link) === dataPaths(paths.agentData).kubelet) unlinkSync(link);
}
