/**
 * Waits until a cluster works: its processes run, a master leads, and every node is Ready. A member that exits
 * meanwhile is reported.
 */
import { HttpsTransport } from '../../../client/https-transport.ts';
import { loadKubeconfig } from '../../../client/kubeconfig.ts';
import { sleep } from '../../../lib/async/sleep.ts';
import { type CliError, describeError } from '../../cli-error.ts';
import { isAlive } from '../../host/processes.ts';
import { acceptsConnections } from '../../host/unix-socket.ts';
import type { ClusterPaths } from '../paths.ts';
import { type Cluster, membersOfKind, nodeNames } from '../topology.ts';
import type { EnsuredMember } from './ensure-member.ts';
import { leaderOf, type MasterStatus, MasterStatusClient } from './master-status.ts';
import { memberFailure } from './member-failure.ts';

const pollMs = 30;
/**
 * The pause after a probe is at least this multiple of its duration, so that listing thousands of nodes does not slow
 * their startup.
 */
const restFactor = 5;
const timeoutMs = 60_000;
/** Masters that are admitting thousands of nodes take longer to list them. */
const listMsPerNode = 5;

/**
 * Calls `probe` until it returns a value. The timeout restarts whenever `progress` changes.
 * @throws CliError naming a member that died, or `onTimeout`'s error.
 */
async function poll<T>(
  members: readonly EnsuredMember[],
  paths: ClusterPaths,
  probe: () => Promise<T | undefined>,
  onTimeout: () => CliError,
  progress: () => unknown = () => undefined,
): Promise<T> {
  let deadlineMs = performance.now() + timeoutMs;
  let reached = progress();
  for (;;) {
    for (const { member, identity } of members) {
      if (!isAlive(identity)) throw memberFailure(paths, member.name, 'its process has exited');
    }
    const askedMs = performance.now();
    const result = await probe();
    if (result !== undefined) return result;
    const nowMs = performance.now();
    if (progress() !== reached) deadlineMs = nowMs + timeoutMs;
    else if (nowMs > deadlineMs) throw onTimeout();
    reached = progress();
    await sleep(Math.max(pollMs, restFactor * (nowMs - askedMs)));
  }
}

export async function waitForSocket(member: EnsuredMember, socket: string, paths: ClusterPaths): Promise<void> {
  await poll(
    [member],
    paths,
    async () => ((await acceptsConnections(socket)) ? true : undefined),
    () => memberFailure(paths, member.member.name, `it has not opened ${socket} within ${timeoutMs} ms`),
  );
}

/** Returns the leader once every master responds and one of them leads. */
export async function waitForMasters(
  cluster: Cluster,
  paths: ClusterPaths,
  members: readonly EnsuredMember[],
): Promise<MasterStatus> {
  const client = new MasterStatusClient(cluster, paths);
  const masters = membersOfKind(cluster, 'master').map((master) => master.name);
  let answered: string[] = [];
  let leader: MasterStatus | undefined;
  try {
    return await poll(
      members,
      paths,
      async () => {
        const statuses = await client.askAll();
        answered = [...statuses.keys()];
        leader = leaderOf(statuses.values());
        return statuses.size === masters.length ? leader : undefined;
      },
      () => {
        const silent = masters.find((name) => !answered.includes(name));
        const cause = silent
          ? `it still does not respond after ${timeoutMs} ms; ${leader ? `${leader.name} leads` : 'no master leads'}`
          : `no master has become the leader within ${timeoutMs} ms, although all masters respond`;
        return memberFailure(paths, silent ?? masters[0]!, cause);
      },
    );
  } finally {
    client.close();
  }
}

interface NodeList {
  readonly items?: readonly {
    readonly metadata: { readonly name: string };
    readonly status?: {
      readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
    };
  }[];
}

/**
 * Waits until these nodes are Ready and the API has its default objects, such as the namespace `default`. It uses the
 * kubeconfig's endpoint, as users will.
 */
export async function waitForNodes(
  cluster: Cluster,
  paths: ClusterPaths,
  members: readonly EnsuredMember[],
  expected: readonly string[],
  onProgress?: (ready: number) => void,
): Promise<void> {
  const transport = new HttpsTransport(loadKubeconfig(paths.kubeconfig));
  let waiting = new Map<string, string>();
  let apiProblem: string | undefined;
  try {
    await poll(
      members,
      paths,
      async () => {
        try {
          const listTimeoutMs = 5_000 + listMsPerNode * expected.length;
          const body = await transport.send({ method: 'GET', path: '/api/v1/nodes', timeoutMs: listTimeoutMs });
          waiting = notReady(expected, JSON.parse(body.toString('utf8')) as NodeList);
          if (waiting.size > 0) onProgress?.(expected.length - waiting.size);
          else await transport.send({ method: 'GET', path: '/readyz', timeoutMs: 5_000 });
          apiProblem = undefined;
        } catch (error) {
          apiProblem = describeError(error);
        }
        return waiting.size === 0 && apiProblem === undefined ? true : undefined;
      },
      () => {
        if (apiProblem !== undefined) {
          const [master] = membersOfKind(cluster, 'master');
          return memberFailure(paths, master!.name, `the API is not ready after ${timeoutMs} ms: ${apiProblem}`);
        }
        const [node, reason] = [...waiting][0]!;
        const agent = membersOfKind(cluster, 'agent').find((candidate) => nodeNames(candidate).includes(node))!;
        const cause = `node ${node} is not Ready after ${timeoutMs} ms (${reason}); ${waiting.size} of ${expected.length} nodes are not Ready`;
        return memberFailure(paths, agent.name, cause);
      },
      () => waiting.size,
    );
  } finally {
    transport.close();
  }
}

function notReady(expected: readonly string[], list: NodeList): Map<string, string> {
  const waiting = new Map(expected.map((name) => [name, 'it has not registered']));
  for (const { metadata, status } of list.items ?? []) {
    const ready = status?.conditions?.find((condition) => condition.type === 'Ready');
    if (ready?.status === 'True') waiting.delete(metadata.name);
    else if (waiting.has(metadata.name)) waiting.set(metadata.name, ready?.message || 'it reports no Ready condition');
  }
  return waiting;
}
