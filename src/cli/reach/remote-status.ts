/** Builds `trimast status` for a multi-host cluster, from what the masters and the API report. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { HttpClient } from '../../client/http-client.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import { splitAddress } from '../../server/load-config.ts';
import type { ClusterStatus, EtcdAccess, Inspection, MemberStatus } from '../commands/status.ts';
import { answerTimeoutMs, leaderOf, MasterQuestions, type MasterStatus } from './master-questions.ts';
import { buildOf } from './master-versions.ts';
import { warningsOf } from './master-warnings.ts';
import type { MachineCluster, ReachedMaster, RemoteCluster } from './reached-cluster.ts';

export async function remoteStatus(reached: MachineCluster | RemoteCluster): Promise<ClusterStatus> {
  return (await inspectRemote(reached)).status;
}

export async function inspectRemote(reached: MachineCluster | RemoteCluster): Promise<Inspection> {
  const masters = await reached.masters();
  const questions = new MasterQuestions(masters, reached.identity);
  try {
    let answers = await questions.askAll();
    // Retries once, because on a busy host the first connection alone may exceed the timeout.
    if (answers.size < masters.length) answers = new Map([...answers, ...(await questions.askAll())]);
    const leader = leaderOf(answers.values());
    const rows = masters.map((master) =>
      describeMaster(master, answers.get(master.name), leader, questions.failures.get(master.name)),
    );
    const answering = masters.find(({ name }) => answers.get(name)?.leaderId);
    const nodes = answering && (await listNodes(answering, reached));
    const etcd = reached.kind === 'machine' ? etcdAccess(masters, reached) : undefined;
    const status = {
      ...(reached.kind === 'machine' && { id: reached.config.clusterId }),
      kubeconfig: reached.kubeconfig,
      ...(etcd && { etcd }),
      members: [...rows, ...(nodes ?? []).map(describeNode)],
    };
    return { status, masters, statuses: answers, nodes };
  } finally {
    questions.close();
  }
}

export function describeMaster(
  master: ReachedMaster,
  status: MasterStatus | undefined,
  leader: MasterStatus | undefined,
  failure: string | undefined,
): MemberStatus {
  const problem = status ? status.problem : (leader?.problems?.[String(master.id)] ?? failure);
  const { host } = splitAddress(master.apiAddress);
  const ports = {
    api: master.apiAddress,
    grpc: master.grpcAddress,
    raft: master.raftAddress,
    etcd: master.etcdAddress,
  };
  const listening = Object.entries(ports).flatMap(([name, address]) =>
    address ? [[name, splitAddress(address).port] as const] : [],
  );
  return {
    name: master.name,
    kind: 'master',
    state: status ? 'running' : 'unreachable',
    address: host,
    ports: Object.fromEntries(listening),
    ...(status && {
      leader: status.name === leader?.name,
      role: status.role,
      ...warningsOf(status),
      term: status.term,
      appliedIndex: status.appliedIndex,
      appliedRevision: status.revision,
      ...(status.stateHash !== undefined && { stateHash: status.stateHash }),
      ...buildOf(status),
    }),
    ...(problem !== undefined && { problem }),
  };
}

/** Lists nodes from the master's own replica, which takes no round trip to a quorum. */
async function listNodes(
  master: ReachedMaster,
  { identity }: Pick<RemoteCluster, 'identity'>,
): Promise<readonly Node[] | undefined> {
  const client = new HttpClient({ ...identity, server: `https://${master.apiAddress}`, namespace: 'default' });
  try {
    const signal = AbortSignal.timeout(2 * answerTimeoutMs);
    const { items } = await client.list<Node>(resources.nodes, { resourceVersion: '0', signal });
    return items;
  } catch {
    // If the request fails, for example because the master has just stopped, the status lists only the masters.
    return undefined;
  } finally {
    client.close();
  }
}

export function describeNode({ metadata, status }: Node): MemberStatus {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port;
  return {
    name: metadata?.name ?? '',
    kind: 'agent',
    state: ready?.status === 'True' ? 'running' : 'not ready',
    address: status?.addresses?.find(({ type }) => type === 'InternalIP')?.address ?? '-',
    ports: port === undefined ? {} : { https: port },
    ...(ready?.status !== 'True' && { problem: ready?.message ?? 'it has never reported' }),
  };
}

/**
 * Returns the etcd endpoints with the separate `etcd-client` certificate, because the master's own key must not be
 * handed out. Returns undefined if there are no endpoints or that certificate is missing.
 */
export function etcdAccess(
  masters: readonly ReachedMaster[],
  { config }: Pick<MachineCluster, 'config'>,
): EtcdAccess | undefined {
  const endpoints = masters.flatMap(({ etcdAddress }) => (etcdAddress ? [`https://${etcdAddress}`] : []));
  const files = { ...new PkiDirectory(dirname(config.tls.certFile)).files('etcd-client'), caFile: config.tls.caFile };
  return endpoints.length > 0 && existsSync(files.certFile) ? { endpoints, ...files } : undefined;
}
