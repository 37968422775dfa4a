/**
 * A cluster's folder is its owner's alone: it holds keys and the members' data. Checked whenever a member starts, so that folders of earlier versions are
 * closed, too. What members write while they run they close themselves.
 */
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { closeFolder, closeTree } from '../../lib/fs/private-directory.ts';
import type { ClusterPaths } from './paths.ts';

/** Everything that we put into the folder of a cluster. */
const ownNames = /^(backups|chaos|cluster\.json|config|data|images|kubeconfig|lock|logs|manifests|pki|run)(\..*)?$/;

/** Returns what could not be closed. */
export function closeClusterFolders(paths: ClusterPaths): string[] {
  const problems: string[] = [];
  const folder = (path: string) => {
    try {
      closeFolder(path);
    } catch (error) {
      problems.push((error as Error).message);
    }
  };
  // A folder that somebody has other things in, too, stays as it is; what is ours in it is closed by itself.
  if (!existsSync(paths.dir) || readdirSync(paths.dir).every((name) => ownNames.test(name))) folder(paths.dir);
  folder(paths.dataDir);
  const { clusterFile, lockFile, pkiDir, configDir, kubeconfig, runDir, logsDir, backupsDir } = paths;
  const others = ['images', 'manifests', 'chaos'].map((name) => join(paths.dir, name));
  for (const path of [clusterFile, lockFile, pkiDir, configDir, kubeconfig, runDir, logsDir, backupsDir, ...others])
    problems.push(...closeTree(path));
  return problems;
}

/** Mounts and tasks of containerd: users of a pod's own have to pass through to their files, but need not see what else there is. */
export function openForPassage(folder: string): void {
  makeDirectorySync(folder, 0o777);
  chmodSync(folder, 0o711);
}
