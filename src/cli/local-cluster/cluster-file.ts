/** Reads and writes `cluster.json`, which holds a local cluster's topology and settings. */
import { existsSync, readFileSync } from 'node:fs';
import { makeDirectorySync } from '../../lib/fs/durable-file.ts';
import { PkiDirectory, writeAtomically } from '../../pki/pki-directory.ts';
import { readEpoch } from '../../server/cluster/epoch-file.ts';
import { CliError } from '../cli-error.ts';
import type { ClusterPaths } from './paths.ts';
import { type Cluster, type Member, membersOfKind } from './topology.ts';

export function clusterExists(paths: ClusterPaths): boolean {
  return existsSync(paths.clusterFile);
}

/** @throws CliError when the directory has no cluster, or its file is damaged, moved or of another version. */
export function loadCluster(paths: ClusterPaths): Cluster {
  if (!clusterExists(paths)) {
    throw new CliError(
      `there is no cluster in ${paths.dir}: create one with "trimast up", or select another directory with --dir`,
    );
  }
  let cluster: Cluster;
  try {
    cluster = JSON.parse(readFileSync(paths.clusterFile, 'utf8')) as Cluster;
  } catch (cause) {
    throw new CliError(`cannot read ${paths.clusterFile}; if it is damaged, restore it from a copy`, { cause });
  }
  if (cluster.version !== 1 && cluster.version !== 2) {
    throw new CliError(
      `${paths.clusterFile} has format version ${cluster.version}, but this version of trimast supports only format versions 1 and 2`,
    );
  }
  const id = paths.hash.slice(0, 6);
  if (cluster.id !== id) {
    throw new CliError(
      `the cluster in ${paths.dir} was created in another directory: its id is ${cluster.id}, but this directory's is ${id}. Move it back.`,
    );
  }
  const epoch = latestEpoch(cluster, paths);
  return epoch === (cluster.epoch ?? 1) ? cluster : { ...cluster, epoch };
}

/** Returns the highest known epoch. A master may have started a new one by automatic recovery. */
function latestEpoch(cluster: Cluster, paths: ClusterPaths): number {
  const { id: clusterId, epoch = 1 } = cluster;
  const pki = new PkiDirectory(paths.pkiDir);
  const known = membersOfKind(cluster, 'master').map(
    ({ name }) => readEpoch({ name, clusterId, epoch, tls: pki.files(name) }).epoch,
  );
  return Math.max(epoch, ...known);
}

export function saveCluster(paths: ClusterPaths, cluster: Cluster): void {
  makeDirectorySync(paths.dir);
  writeAtomically(paths.clusterFile, `${JSON.stringify(cluster, undefined, 2)}\n`, 0o600);
}

/** @throws CliError that lists the members when none has this name. */
export function findMember(cluster: Cluster, name: string): Member {
  const member = cluster.members.find((candidate) => candidate.name === name);
  if (member) return member;
  const names = cluster.members.map((candidate) => candidate.name).join(', ');
  throw new CliError(`no member is named "${name}". Members: ${names}`, { exitCode: 2 });
}
