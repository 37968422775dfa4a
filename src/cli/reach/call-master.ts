/** Calls `trimast.cluster.v1` on a responsive master, as the cluster's administrator. */
import * as grpc from '@grpc/grpc-js';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { checkMasterIdentity, GrpcClient } from '../../lib/grpc/service.ts';
import { CliError } from '../cli-error.ts';
import { leaderOf, MasterQuestions, type MasterStatus } from './master-questions.ts';
import type { Identity, ReachedCluster, ReachedMaster } from './reached-cluster.ts';

const searchMs = 8_000;
const callTimeoutMs = 30_000;
/** Keepalive pings end a call early if the master hangs or loses power. */
const keepalive = { 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 10_000 };

export type ClusterClient = GrpcClient<typeof ClusterService>;
/**
 * Which master to call if there is a choice. `except` prefers the leader, but avoids the master with this member ID.
 */
export type Preference = 'leader' | 'follower' | { readonly except: number };

/**
 * Runs `action` against one master that is up.
 * @throws CliError if no master responds, or with the reason for a failed gRPC call
 */
export async function callMaster<T>(
  reached: ReachedCluster,
  preference: Preference,
  action: (client: ClusterClient, master: ReachedMaster) => Promise<T>,
): Promise<T> {
  const credentials = credentialsOf(reached.identity);
  const master = await chooseMaster(reached, preference);
  const client = new GrpcClient(ClusterService, master.grpcAddress, credentials, {
    'grpc.max_receive_message_length': 8 << 20,
    ...keepalive,
  });
  try {
    return await action(client, master);
  } catch (error) {
    const details = (error as Partial<grpc.ServiceError>).details;
    if (typeof details === 'string') throw new CliError(`${master.name}: ${details}`, { cause: undefined });
    throw error;
  } finally {
    client.close();
  }
}

export function getCluster(reached: ReachedCluster) {
  return callMaster(reached, 'leader', (client) =>
    client.unary(ClusterService.method.getCluster, {}, { deadline: Date.now() + callTimeoutMs }),
  );
}

export type MembershipChange =
  | { case: 'addLearner' | 'replace'; value: object }
  | { case: 'promote' | 'remove'; value: bigint };

/** @throws CliError with the reason of a refusal */
export async function changeMembership(reached: ReachedCluster, change: MembershipChange): Promise<void> {
  // Avoids the master being removed, which would stop before it has deleted its record and responded.
  const preference = change.case === 'remove' ? { except: Number(change.value) } : 'leader';
  await callMaster(reached, preference, async (client) => {
    const request = { change } as object;
    await client.unary(ClusterService.method.changeMembership, request, { deadline: Date.now() + callTimeoutMs });
  });
}

/** @throws CliError for an identity without a certificate, or with a proxy */
export function credentialsOf({ ca, cert, key, proxyUrl }: Identity): grpc.ChannelCredentials {
  if (proxyUrl)
    throw new CliError(
      "this command calls the masters' gRPC ports, and cannot use the kubeconfig's proxy-url for that. Run it on a master, or set TRIMAST_IGNORE_PROXY_URL=1 if they can be reached directly",
    );
  if (ca === undefined || cert === undefined || key === undefined)
    throw new CliError(
      "this command needs a kubeconfig with a CA, a client certificate and its key; a token is not enough. Use an administrator's kubeconfig",
    );
  const [root, privateKey, chain] = [ca, key, cert].map((pem) => Buffer.from(pem));
  return grpc.credentials.createSsl(root, privateKey, chain, { checkServerIdentity: checkMasterIdentity });
}

async function chooseMaster(reached: ReachedCluster, preference: Preference): Promise<ReachedMaster> {
  const masters = await reached.masters();
  const questions = new MasterQuestions(masters, reached.identity);
  try {
    // Retries, because on a busy host a response may take longer than one request's timeout.
    const deadlineMs = performance.now() + searchMs;
    let answers = await questions.askAll();
    while (answers.size === 0 && performance.now() < deadlineMs) answers = await questions.askAll();
    const leader = leaderOf(answers.values());
    const leading = (status: MasterStatus) => status.name === leader?.name;
    // Learners are left out, and the most up-to-date voter comes first. A caller that prefers a follower spares the
    // leader the work.
    const candidates = [...answers.values()].filter((status) => status.role !== 'learner');
    candidates.sort((a, b) => b.appliedIndex - a.appliedIndex);
    const isPreferred = (status: MasterStatus) => (preference === 'follower' ? !leading(status) : leading(status));
    const allowed = candidates.filter(
      ({ memberId }) => typeof preference === 'string' || memberId !== preference.except,
    );
    const chosen = allowed.find(isPreferred) ?? allowed[0] ?? candidates[0];
    if (!chosen) throw noAnswer(reached, questions.failures);
    return masters.find(({ name }) => name === chosen.name)!;
  } finally {
    questions.close();
  }
}

function noAnswer({ kind }: ReachedCluster, failures: ReadonlyMap<string, string>): CliError {
  const advice =
    kind === 'folder'
      ? 'check "trimast status", and start the masters with "trimast up"'
      : 'start the masters, or see "trimast recover --help" if a majority of them is permanently lost';
  const reasons = [...failures].map(([name, reason]) => `\n  ${name}: ${reason}`);
  return new CliError(`no master answers: ${advice}${reasons.join('')}`);
}
