/**
 * Collects a report from every master and node, even while there is no leader. A member that does not respond becomes a
 * finding.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { HttpsTransport } from '../../client/https-transport.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { checkVolumeBackups } from '../../doctor/checks/volume-backups.ts';
import { findingsOf, label } from '../../doctor/findings.ts';
import { createInspector, type Host, measurementTimeoutMs } from '../../doctor/inspect-host.ts';
import { memberFailures } from '../../doctor/listed-problems.ts';
import type { Finding, HostReport, Member, TimedReport } from '../../doctor/types.ts';
import { observeVolumeBackups } from '../../health/checks/volume-backups.ts';
import type { Problem } from '../../health/problem.ts';
import { type Neighbour, neighbourOf } from '../../network/neighbours.ts';
import { at } from '../../server/join/machine-ports.ts';
import { sourcesOf } from '../health/observations.ts';
import type { ReachedCluster, ReachedMaster } from '../reach/index.ts';
import type { MasterStatus } from '../reach/master-questions.ts';

const { ok, warning, failure } = findingsOf('members');
const readTimeoutMs = 8_000;
const reportTimeoutMs = measurementTimeoutMs + readTimeoutMs;
const nodesAtOnce = 16;

export class Survey {
  readonly reports: TimedReport[] = [];
  readonly findings: Finding[] = [];
  /** The masters that responded. */
  readonly masters: { readonly name: string; readonly status: MasterStatus; readonly access: ClusterAccess }[] = [];
  nodes: readonly Node[] = [];
  problems: readonly Problem[] = [];

  async askCluster(cluster: ReachedCluster): Promise<void> {
    const masters = await cluster.masters();
    await Promise.all(masters.map((master) => this.#askMaster(cluster, master)));
    this.masters.sort((a, b) => (b.status.appliedIndex ?? 0) - (a.status.appliedIndex ?? 0));
    const hasLeader = this.masters.some(({ status }) => status.leaderId);
    const volumeBackups = await this.#listProblems(cluster, masters);
    this.findings.push(...memberFailures(this.problems));
    const api = cluster.kind === 'kubeconfig' ? await cluster.api() : this.masters[0]?.access;
    if (api) await this.#askNodes(api, hasLeader);
    this.reports.sort((a, b) => label(a).localeCompare(label(b)));
    if (this.findings.length === 0)
      this.findings.push(ok(`there is a leader, and ${this.reports.length} members reported`));
    this.findings.push(...volumeBackups);
  }

  /** Fills {@link problems}, and returns the findings about volume backups. */
  async #listProblems(cluster: ReachedCluster, masters: readonly ReachedMaster[]): Promise<Finding[]> {
    const statuses = new Map(this.masters.map(({ name, status }) => [name, status]));
    const sources = await sourcesOf(cluster, { masters, statuses });
    try {
      this.problems = await sources.problems();
      // A failed read is among the problems.
      const objects = await observeVolumeBackups(sources, ['backups', 'claims']).catch(() => undefined);
      return objects ? checkVolumeBackups(objects, Date.now()) : [];
    } finally {
      sources.close();
    }
  }

  /** Inspects the host in this process, unless the member has already reported. */
  async inspectLocal(host: Host): Promise<void> {
    if (!this.reports.some((report) => label(report) === label(host))) await this.#add(host, createInspector(host));
  }

  async #askMaster({ identity }: ReachedCluster, { name, apiAddress }: ReachedMaster): Promise<void> {
    const member = { role: 'master', name } as const;
    const access = { ...identity, server: `https://${apiAddress}`, namespace: 'default' };
    try {
      const status = await getJson<MasterStatus>(access, '/debug/status');
      this.masters.push({ name, status, access });
      await this.#add(member, () => getJson(access, '/debug/doctor', reportTimeoutMs));
    } catch (error) {
      this.findings.push(noReport(member, error));
    }
  }

  async #askNodes(api: ClusterAccess, hasLeader: boolean): Promise<void> {
    this.nodes = (await getJson<{ items: Node[] }>(api, '/api/v1/nodes?resourceVersion=0')).items;
    // Queries each address and port once, because hollow nodes share one agent.
    const agents = this.nodes.flatMap((node) => neighbourOf(node) ?? []);
    const queue = new Map(agents.map((agent) => [at(agent.host, agent.port), agent])).values();
    const work = async () => {
      for (const agent of queue) await this.#askNode(api, agent, hasLeader);
    };
    await Promise.all(Array.from({ length: nodesAtOnce }, work));
  }

  /**
   * Requests a node's report through a master or, with a client certificate, directly. Without a leader, the direct
   * route is tried first. A node is never sent a bearer token, which it could reuse.
   */
  async #askNode(api: ClusterAccess, { name, host, port }: Neighbour, hasLeader: boolean): Promise<void> {
    const member = { role: 'node', name } as const;
    const { ca, cert, key, proxyUrl } = api;
    const direct = { ca, cert, key, proxyUrl, server: `https://${at(host, port)}`, namespace: '' };
    const ask = (access: ClusterAccess, path: string) =>
      this.#add(member, () => getJson(access, path, reportTimeoutMs));
    const routes = [() => ask(api, `/api/v1/nodes/${name}/proxy/doctor`)];
    if (api.cert !== undefined) routes[hasLeader ? 'push' : 'unshift'](() => ask(direct, '/doctor'));
    let firstError: unknown;
    for (const route of routes) {
      try {
        return await route();
      } catch (error) {
        firstError ??= error;
      }
    }
    this.findings.push(noReport(member, firstError));
  }

  async #add({ role, name }: Pick<Member, 'role' | 'name'>, ask: () => Promise<HostReport>): Promise<void> {
    const sentAtMs = Date.now();
    const report = await ask();
    if (typeof report?.answeredAtMs !== 'number' || !report.errors) throw new Error('its answer is not a report');
    this.reports.push({ ...report, role, name, sentAtMs, receivedAtMs: Date.now() });
  }
}

function noReport(member: Pick<Member, 'role' | 'name'>, error: unknown): Finding {
  const code = error instanceof ApiError ? error.code : undefined;
  if (code === 404)
    return warning(
      `${label(member)} was not checked: it runs an earlier version, or is a hollow node`,
      'Run "trimast upgrade"',
    );
  const unit = member.role === 'master' ? 'trimast-master' : 'trimast-agent';
  return failure(
    `${label(member)} did not report: ${(error as Error).message}`,
    code === 401 || code === 403
      ? "Use an administrator's kubeconfig"
      : `Run "systemctl status ${unit}" and "trimast doctor" on its machine`,
  );
}

export async function getText(access: ClusterAccess, path: string, timeoutMs = readTimeoutMs): Promise<string> {
  const transport = new HttpsTransport(access);
  try {
    return (await transport.send({ method: 'GET', path, timeoutMs })).toString('utf8');
  } finally {
    transport.close();
  }
}

export async function getJson<T>(access: ClusterAccess, path: string, timeoutMs?: number): Promise<T> {
  return JSON.parse(await getText(access, path, timeoutMs)) as T;
}
