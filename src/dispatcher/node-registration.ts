/**
 * Creates a Node, and updates its labels, annotations and status, from its agent's report. The spec of an existing Node
 * is never changed. Only a report removes a volume from `volumesInUse`: a Hello or a restore may come from an abandoned
 * session, and the fence cannot tell.
 */
import { isDeepStrictEqual } from 'node:util';
import { status as grpcStatus } from '@grpc/grpc-js';
import type { Node, NodeStatus } from '../api/generated/types/core-v1.ts';
import { providedAddressAnnotation } from '../api/kinds/node/of-cloud.ts';
import { reportedAnnotation } from '../api/kinds/node/reporting-session.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { DispatchError } from './dispatch-error.ts';
import { type RetryOptions, retry } from './retry.ts';
import type { SessionFence } from './session-fence.ts';
import { isJudgedLost, lacksAllocatable, mergeNodeStatus } from './status-merge.ts';

/**
 * Whether the Node already has the labels, annotations and status in the agent's Hello, apart from heartbeat times.
 * This check avoids a flood of no-op requests when many agents change masters.
 */
export function isRegistered(current: Node | undefined, hello: Node): boolean {
  return current !== undefined && newLabels(current, hello) === undefined && !changesStatus(current, hello.status);
}

/**
 * Creates the Node if it does not exist, and updates it from the Hello. It is created only while `isHeard` holds, so
 * that a Hello which is still being retried does not bring back the deleted Node of a machine that is off.
 *
 * @throws ApiError for a permanent failure
 */
export async function registerNode(
  client: ApiClient,
  name: string,
  hello: Node,
  options: RetryOptions & { readonly isHeard?: () => boolean },
  fence?: SessionFence,
): Promise<void> {
  await retry(options, async () => {
    const found = await find(client, name);
    if (!found && options.isHeard?.() === false) throw new Error(`node "${name}" has been silent since its Hello`);
    const current = found ?? (await create(client, name, hello));
    const labelled = await label(client, current, hello);
    fence?.inherit(labelled);
    if (changesStatus(labelled, hello.status))
      await writeStatus(client, labelled, keepingVolumes(labelled, hello.status ?? {}));
  });
}

/**
 * Merges the reported status into the Node's status, and retries transient failures.
 *
 * @throws ApiError for a permanent failure
 * @throws DispatchError if the fence does not admit the report
 */
export async function reportNodeStatus(
  client: ApiClient,
  name: string,
  reported: NodeStatus,
  options: RetryOptions,
  fence?: SessionFence,
): Promise<void> {
  const isAdmitted = await retry(options, async () => {
    const current = await client.get<Node>(resources.nodes, { name });
    if (fence && !fence.admits(current)) return false;
    const claimed = fence && reported.volumesInUse?.length ? fence.claim(current) : current;
    await writeStatus(client, markReported(claimed), reported);
    return true;
  });
  if (!isAdmitted)
    throw new DispatchError(grpcStatus.ABORTED, 'another session has reported for this node, or its Node was replaced');
}

/**
 * Rewrites the agent's last status if {@link needsRestore} holds. `due` is called before each attempt, and returns
 * undefined to cancel. Resolves with whether the status was written.
 *
 * @throws ApiError for a permanent failure
 */
export async function restoreNodeStatus(
  client: ApiClient,
  name: string,
  due: () => NodeStatus | undefined,
  options: RetryOptions,
): Promise<boolean> {
  return retry(options, async () => {
    if (!due()) return false;
    const current = await client.get<Node>(resources.nodes, { name });
    const reported = due();
    if (!reported || !needsRestore(current.status, reported)) return false;
    await writeStatus(client, current, keepingVolumes(current, reported));
    return true;
  });
}

/** Whether another writer's change requires the agent's last report to be written again. */
export function needsRestore(current: NodeStatus | undefined, reported: NodeStatus): boolean {
  return isJudgedLost(current) || lacksAllocatable(current, reported);
}

/** Whether the status in a Hello changes anything other than heartbeat times. */
function changesStatus(current: Node, reported: NodeStatus | undefined): boolean {
  if (!reported) return false;
  // The API server drops empty strings.
  const isKept = (name: string, value: unknown) => name !== 'lastHeartbeatTime' && value !== '';
  const timeless = (status: NodeStatus | undefined): unknown =>
    JSON.parse(JSON.stringify(status ?? {}, (name, value) => (isKept(name, value) ? value : undefined)));
  return !isDeepStrictEqual(timeless(merge(current, keepingVolumes(current, reported))), timeless(current.status));
}

/** Adds the volumes that the Node lists as in use. The agent's next report removes those that it has released. */
function keepingVolumes(current: Node, reported: NodeStatus): NodeStatus {
  const volumesInUse = [...new Set([...(current.status?.volumesInUse ?? []), ...(reported.volumesInUse ?? [])])];
  return volumesInUse.length > 0 ? { ...reported, volumesInUse } : reported;
}

function markReported(node: Node): Node {
  const annotations = { ...node.metadata?.annotations, [reportedAnnotation]: node.metadata?.uid ?? '' };
  return { ...node, metadata: { ...node.metadata, annotations } };
}

async function find(client: ApiClient, name: string): Promise<Node | undefined> {
  try {
    return await client.get<Node>(resources.nodes, { name });
  } catch (error) {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  }
}

async function create(client: ApiClient, name: string, hello: Node): Promise<Node> {
  const { labels, annotations } = hello.metadata ?? {};
  const volumesInUse = hello.status?.volumesInUse;
  const node: Node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels, annotations },
    spec: hello.spec ?? {},
    // A deleted Node may return with mounted volumes, which would be detached if it did not list them from the start.
    ...(volumesInUse && { status: { volumesInUse } }),
  };
  try {
    return await client.create<Node>(resources.nodes, node);
  } catch (error) {
    // An earlier attempt or another master has created the Node.
    if (isReason(error, 'AlreadyExists')) return client.get<Node>(resources.nodes, { name });
    throw error;
  }
}

async function label(client: ApiClient, current: Node, hello: Node): Promise<Node> {
  const metadata = newLabels(current, hello);
  if (!metadata) return current;
  return client.patch<Node>(resources.nodes, { name: current.metadata?.name ?? '' }, 'merge', { metadata });
}

/**
 * Returns the reported labels and annotations that are missing or different on the Node, or undefined if there are
 * none.
 */
function newLabels(current: Node, hello: Node): Record<string, Record<string, string>> | undefined {
  const metadata: Record<string, Record<string, string>> = {};
  for (const field of ['labels', 'annotations'] as const) {
    const present = current.metadata?.[field] ?? {};
    const wanted = Object.entries(hello.metadata?.[field] ?? {}).filter(([key, value]) => present[key] !== value);
    if (wanted.length > 0) metadata[field] = Object.fromEntries(wanted);
  }
  return Object.keys(metadata).length > 0 ? metadata : undefined;
}

async function writeStatus(client: ApiClient, current: Node, reported: NodeStatus): Promise<void> {
  await client.update<Node>(resources.nodes, { ...current, status: merge(current, reported) }, 'status');
}

/**
 * Merges the report into the Node's status. On a cloud node, existing addresses belong to the cloud provider and are
 * not overwritten.
 */
function merge({ metadata, status }: Node, { addresses, ...reported }: NodeStatus): NodeStatus {
  const isOfCloud = metadata?.annotations?.[providedAddressAnnotation] !== undefined;
  const keepsAddresses = isOfCloud && (status?.addresses?.length ?? 0) > 0;
  return mergeNodeStatus(status, keepsAddresses || !addresses ? reported : { ...reported, addresses });
}
