/** Writes a member's configuration and starts its process, unless it is already running. */
import { dirname } from 'node:path';
import { makeDirectorySync } from '../../../lib/fs/durable-file.ts';
import { closeFolder } from '../../../lib/fs/private-directory.ts';
import { dataPaths } from '../../../node-agent/data-paths.ts';
import { PkiDirectory, writeAtomically } from '../../../pki/pki-directory.ts';
import { CliError } from '../../cli-error.ts';
import { copyMissingPlugins, stockCniDirectory } from '../../host/cni-plugins.ts';
import { renderContainerdConfig } from '../../host/containerd-config.ts';
import { findLeftovers, removeDeadSockets } from '../../host/leftovers.ts';
import { namespaceExists } from '../../host/namespaces.ts';
import { runningProcess, writePidFile } from '../../host/pid-file.ts';
import { type ProcessIdentity, waitForExit } from '../../host/processes.ts';
import { closeClusterFolders, openForPassage } from '../close-folders.ts';
import type { ClusterPaths } from '../paths.ts';
import { renderAgent, renderLoadBalancer, renderMaster } from '../render-configs.ts';
import type { Cluster, Member } from '../topology.ts';
import { findUnrecorded, launch } from './launch.ts';

/** The pause image, which `up` imports under this name. */
export const sandboxImage = 'trimast.local/pause:latest';

/** How long to wait for a killed process, which exits only when its pending disk I/O completes. */
const endTimeoutMs = 30_000;

export interface EnsuredMember {
  readonly member: Member;
  readonly identity: ProcessIdentity;
  /** False if the member was already running. */
  readonly started: boolean;
}

export async function ensureMember(
  cluster: Cluster,
  member: Member,
  paths: ClusterPaths,
  environment: Readonly<Record<string, string>> = {},
): Promise<EnsuredMember> {
  const running = runningProcess(paths.runDir, member.name);
  if (running && running.state !== 'ending') return { member, identity: running, started: false };
  if (running && !(await waitForExit(running, endTimeoutMs)))
    throw new CliError(
      `cannot start ${member.name}: process ${running.pid} was killed, but has not exited after ${endTimeoutMs} ms: ` +
        'it is probably waiting for disk I/O, and holds its files until that completes',
    );
  const unrecorded = findUnrecorded(member, paths);
  if (unrecorded) {
    writePidFile(paths.runDir, member.name, unrecorded);
    return { member, identity: unrecorded, started: false };
  }
  if (member.namespace && !namespaceExists(member.namespace)) {
    throw new CliError(`cannot start ${member.name}: its network is missing; run "trimast up"`);
  }
  if (member.kind === 'containerd') await removeDeadSockets(findLeftovers(paths, member.worker!));
  writeConfig(cluster, member, paths);
  for (const problem of closeClusterFolders(paths))
    process.stderr.write(`trimast: some of the cluster's files may remain accessible to other users: ${problem}\n`);
  return { member, identity: await launch(member, paths, environment), started: true };
}

export function writeConfig(cluster: Cluster, member: Member, paths: ClusterPaths): void {
  makeDirectorySync(paths.configDir, 0o777);
  closeFolder(paths.memberData(member.name));
  if (member.kind === 'containerd') {
    writeAtomically(paths.configFile(member.name, 'toml'), containerdConfig(cluster, member, paths), 0o600);
    return;
  }
  const pki = new PkiDirectory(paths.pkiDir);
  const files = (name: string) => pki.files(name);
  const config =
    member.kind === 'master'
      ? renderMaster(cluster, member, paths, files, pki.serviceAccountKeyFile)
      : member.kind === 'agent'
        ? renderAgent(cluster, member, paths, files)
        : renderLoadBalancer(cluster, member, files);
  writeAtomically(paths.configFile(member.name), `${JSON.stringify(config, undefined, 2)}\n`, 0o600);
}

function containerdConfig(cluster: Cluster, member: Member, paths: ClusterPaths): string {
  const worker = member.worker!;
  const socket = paths.containerdSocket(worker);
  for (const dir of [paths.runtimeDir, paths.containerdState(worker)]) openForPassage(dir);
  for (const dir of [dirname(socket), paths.cniConfDir(worker), paths.registriesDir]) {
    makeDirectorySync(dir, 0o777);
  }
  const hasOwnPlugins = cluster.agent?.podNetwork === false;
  if (hasOwnPlugins) copyMissingPlugins(stockCniDirectory(), paths.cniBinDir(worker));
  return renderContainerdConfig({
    root: paths.memberData(member.name),
    state: paths.containerdState(worker),
    socket,
    cniConfDir: paths.cniConfDir(worker),
    cniBinDir: hasOwnPlugins ? paths.cniBinDir(worker) : stockCniDirectory(),
    sandboxImage,
    seLinux: cluster.agent?.seLinux,
    registryConfigDir: dataPaths(paths.memberData(worker)).registries,
  });
}
