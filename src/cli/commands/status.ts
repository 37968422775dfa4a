/**
 * `trimast status`: shows the members' states, the leader and each replica's progress. An unresponsive master is
 * reported in the output and does not fail the command.
 */
import type { VolumeBackupHealth } from '../../backup/volumes/health.ts';
import { boundedList, type Problem } from '../../health/problem.ts';
import { isCompatibleWith } from '../../lib/compat-release.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { dashboardAddress } from '../dashboard/address.ts';
import { type Responses, sourcesOf } from '../health/observations.ts';
import { statusLines } from '../health/status-lines.ts';
import { runningProcess } from '../host/pid-file.ts';
import { leaderOf, type MasterStatus, MasterStatusClient } from '../local-cluster/components/master-status.ts';
import type { DirOption } from '../local-cluster/open-cluster.ts';
import type { ClusterPaths } from '../local-cluster/paths.ts';
import { type Cluster, endpoint, type Member, type MemberKind, membersOfKind } from '../local-cluster/topology.ts';
import { mastersOf } from '../reach/folder-cluster.ts';
import { type ReachedCluster, reachCluster } from '../reach/index.ts';
import { buildOf, versionLine } from '../reach/master-versions.ts';
import { warningsOf } from '../reach/master-warnings.ts';
import { type RegistryLogin, registryLogin } from '../reach/registry-access.ts';
import { renderTable } from '../render-table.ts';
import { readBackupHealth, renderBackupHealth } from '../volume-backups/health.ts';

/**
 * `unreachable` is a master that does not respond. In a local cluster, it is used only while the master's process runs.
 * In a multi-host cluster, nodes are `running` or `not ready`, as the API reports.
 */
export type MemberState = 'running' | 'paused' | 'ending' | 'unreachable' | 'down' | 'not ready';

export interface MemberStatus {
  readonly name: string;
  readonly kind: MemberKind;
  readonly state: MemberState;
  readonly pid?: number;
  readonly address: string;
  readonly ports: Readonly<Record<string, number>>;
  /** This and the next seven fields are set only for masters. */
  readonly leader?: boolean;
  readonly role?: string;
  readonly term?: number;
  readonly appliedIndex?: number;
  readonly appliedRevision?: number;
  readonly stateHash?: string;
  readonly version?: string;
  readonly commit?: string;
  /** A problem with a master's state, as reported by that master or the leader. */
  readonly problem?: string;
  /** A master's warnings, such as about a slow disk, bad network links or state backups. */
  readonly warnings?: readonly string[];
}

export interface EtcdAccess {
  readonly endpoints: readonly string[];
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

export interface ClusterStatus {
  /** The cluster ID. Present only for a local cluster, or when the command runs on a master. */
  readonly id?: string;
  /** The directory of a local cluster. */
  readonly dir?: string;
  readonly kubeconfig: string;
  /** The dashboard's URL. Absent if the kubeconfig cannot be read. */
  readonly ui?: string;
  /**
   * Credentials for `docker login` and similar tools. Present only in the JSON output, and only if a registry token
   * could be obtained.
   */
  readonly registry?: RegistryLogin;
  /**
   * Connection details for etcd clients. Absent if the cluster does not serve the etcd API or no client certificate is
   * available.
   */
  readonly etcd?: EtcdAccess;
  /** Absent when volume backups are off, there is no leader, or their state cannot be read. */
  readonly volumeBackups?: VolumeBackupHealth;
  readonly members: readonly MemberStatus[];
  /** The cluster's problems, including those that other fields show. Present only in the JSON output. */
  readonly problems?: readonly Problem[];
}

/** A status, and the responses that it was built from. */
export interface Inspection extends Responses {
  readonly status: ClusterStatus;
}

export async function clusterStatus(
  cluster: Cluster,
  paths: ClusterPaths,
): Promise<ClusterStatus & { readonly id: string; readonly dir: string }> {
  return { id: cluster.id, dir: paths.dir, ...(await inspectLocal(cluster, paths)).status };
}

async function inspectLocal(cluster: Cluster, paths: ClusterPaths): Promise<Inspection> {
  const client = new MasterStatusClient(cluster, paths);
  try {
    const masters = await client.askAll();
    const leader = leaderOf(masters.values());
    const members = cluster.members.map((member) => memberStatus(member, paths, masters.get(member.name), leader));
    const etcd = etcdAccess(cluster, paths);
    const status = { id: cluster.id, dir: paths.dir, kubeconfig: paths.kubeconfig, ...(etcd && { etcd }), members };
    return { status, masters: mastersOf(cluster), statuses: masters };
  } finally {
    client.close();
  }
}

function etcdAccess(cluster: Cluster, paths: ClusterPaths): EtcdAccess | undefined {
  const masters = membersOfKind(cluster, 'master').filter((master) => master.ports.etcd !== undefined);
  if (masters.length === 0) return undefined;
  const endpoints = masters.map((master) => `https://${endpoint(master, 'etcd')}`);
  return { endpoints, ...new PkiDirectory(paths.pkiDir).files('etcd-client') };
}

function memberStatus(
  member: Member,
  paths: ClusterPaths,
  master: MasterStatus | undefined,
  leader: MasterStatus | undefined,
): MemberStatus {
  const problem = master?.problem ?? leader?.problems?.[String(member.memberId)];
  const running = runningProcess(paths.runDir, member.name);
  const { name, kind, address, ports } = member;
  const silent = kind === 'master' && master === undefined && running?.state === 'running';
  return {
    name,
    kind,
    state: running ? (silent ? 'unreachable' : running.state) : 'down',
    ...(running && { pid: running.pid }),
    address,
    ports,
    ...(master && {
      leader: master.name === leader?.name,
      role: master.role,
      term: master.term,
      ...warningsOf(master),
      appliedIndex: master.appliedIndex,
      appliedRevision: master.revision,
      ...(master.stateHash !== undefined && { stateHash: master.stateHash }),
      ...buildOf(master),
    }),
    ...(problem !== undefined && { problem }),
  };
}

export async function status(options: DirOption & { output?: string | undefined }): Promise<void> {
  const reached = reachCluster(options);
  const { status: found, ...responses } =
    reached.kind === 'folder'
      ? await inspectLocal(reached.cluster, reached.paths)
      : await (await import('../reach/remote-status.ts')).inspectRemote(reached);
  const ui = dashboardAddress(found.kubeconfig);
  const [volumeBackups, problems] = await Promise.all([
    found.members.some(({ leader }) => leader) && readBackupHealth(reached),
    findProblems(reached, responses),
  ]);
  const result = { ...found, ...(ui && { ui }), ...(volumeBackups && { volumeBackups }) };
  if (options.output !== 'json') {
    const lines = statusLines(problems, result);
    if (process.stdout.isTTY) {
      process.stdout.write(`${renderStatus(result, lines.problems)}${versionLine(result.members)}`);
      process.stderr.write(lines.unchecked);
    } else {
      // Scripts search the output for a member's name or take its last line, so it must not gain lines.
      process.stderr.write(`${lines.problems}${lines.unchecked}`);
      process.stdout.write(renderStatus(result));
    }
    return;
  }
  const registry = await registryLogin(found.kubeconfig, reached.pkiDir);
  const whole: ClusterStatus = { ...result, ...(registry && { registry }), problems: boundedList(problems) };
  process.stdout.write(`${JSON.stringify(whole, undefined, 2)}\n`);
}

async function findProblems(reached: ReachedCluster, responses: Responses): Promise<Problem[]> {
  const sources = await sourcesOf(reached, responses);
  return sources.problems().finally(() => sources.close());
}

/** `furtherProblems` is the text for the problems that `result` does not show. */
export function renderStatus(result: ClusterStatus, furtherProblems = ''): string {
  // Only a local cluster shows PIDs, since those of other hosts are of no use here.
  const pids = result.dir !== undefined;
  const rows = result.members.map((member) => [
    member.name,
    member.kind,
    member.state,
    ...(pids ? [String(member.pid ?? '-')] : []),
    member.address,
    Object.entries(member.ports)
      .map(([name, port]) => `${name}:${port}`)
      .join(' ') || '-',
    member.leader ? 'leader' : (member.role ?? '-'),
    String(member.term ?? '-'),
    String(member.appliedRevision ?? '-'),
  ]);
  const header = ['NAME', 'KIND', 'STATE', ...(pids ? ['PID'] : []), 'ADDRESS', 'PORTS', 'ROLE', 'TERM', 'REVISION'];
  const problems = result.members.flatMap(({ name, problem, warnings = [] }) =>
    [problem, ...warnings].flatMap((text) => (text ? [`${name}: ${text}\n`] : [])),
  );
  return `${renderTable([header, ...rows])}${problems.join('')}${furtherProblems}${renderBackupHealth(result.volumeBackups)}\nkubeconfig: ${result.kubeconfig}\n${result.ui ? apiLines(result.ui) : ''}${result.etcd ? etcdLine(result.etcd) : ''}`;
}

/** Describes the dashboard and the registry, which share the API's address. */
function apiLines(ui: string): string {
  if (isCompatibleWith('faf274d')) return '';
  const images = `${new URL(ui).host}/NAMESPACE/NAME ("trimast status -o json" has a password for "docker login")`;
  return `dashboard: ${ui} ("trimast ui" opens it signed in)\nimages: ${images}\n`;
}

/** Formats the connection details as arguments for `etcdctl` and `benchmark`. */
function etcdLine({ endpoints, caFile, certFile, keyFile }: EtcdAccess): string {
  return `etcd: --endpoints=${endpoints.join(',')} --cacert=${caFile} --cert=${certFile} --key=${keyFile}\n`;
}
