/**
 * Restricts a cluster's directory to its owner, because it holds keys and the members' data. `ensureMember` runs this
 * before it starts a member, so it also fixes directories of earlier versions. Members restrict the files that they
 * write themselves.
 */
import { chmodSync, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { closeFolder, closeTree } from '../../lib/fs/private-directory.ts';
import type { ClusterPaths } from './paths.ts';

/** Matches the names of Trimast's own entries in a cluster directory. */
const ownNames = /^(backups|chaos|cluster\.json|config|data|images|kubeconfig|lock|logs|manifests|pki|run)(\..*)?$/;

/** Returns the errors for paths that could not be restricted. */
export function closeClusterFolders(paths: ClusterPaths): string[] {
  const problems: string[] = [];
  const folder = (path: string) => {
    try {
      closeFolder(path);
    } catch (error) {
      problems.push((error as Error).message);
    }
  };
  // A directory that also holds other files keeps its mode. Trimast's entries in it are restricted individually.
  if (!existsSync(paths.dir) || readdirSync(paths.dir).every((name) => ownNames.test(name))) folder(paths.dir);
  folder(paths.dataDir);
  const { clusterFile, lockFile, pkiDir, configDir, kubeconfig, runDir, logsDir, backupsDir } = paths;
  const others = ['images', 'manifests', 'chaos'].map((name) => join(paths.dir, name));
  for (const path of [clusterFile, lockFile, pkiDir, configDir, kubeconfig, runDir, logsDir, backupsDir, ...others])
    problems.push(...closeTree(path));
  return problems;
}

/**
 * Makes a directory of containerd's mounts and tasks traversable but not listable. Pods in user namespaces must pass
 * through it to reach their files.
 */
export function openForPassage(folder: string): void {
  makeDirectorySync(folder, 0o777);
  chmodSync(folder, 0o711);
}
