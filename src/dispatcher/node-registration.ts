/** Brings the Node object in line with what its agent says of itself: labels, annotations and status; the spec belongs to others. */
import { isDeepStrictEqual } from 'node:util';
import type { Node, NodeStatus } from '../api/generated/types/core-v1.ts';
import { providedAddressAnnotation } from '../api/kinds/node/of-cloud.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { type RetryOptions, retry } from './retry.ts';
import { isJudgedLost, lacksAllocatable, mergeNodeStatus } from './status-merge.ts';

/** Whether there is nothing to write of what the agent says: a fleet that changes masters must not be a storm of requests that change nothing. */
export function isRegistered(current: Node | undefined, hello: Node): boolean {
  return current !== undefined && newLabels(current, hello) === undefined && !saysNews(current, hello.status);
}

/** Creates the Node if there is none. @throws ApiError for a definite refusal */
export async function registerNode(client: ApiClient, name: string, hello: Node, options: RetryOptions): Promise<void> {
  await retry(options, async () => {
    const current = (await find(client, name)) ?? (await create(client, name, hello));
    const labelled = await label(client, current, hello);
    if (saysNews(labelled, hello.status)) await writeStatus(client, labelled, hello.status ?? {});
  });
}

/** @throws ApiError for a definite refusal */
export async function reportNodeStatus(
  client: ApiClient,
  name: string,
  reported: NodeStatus,
  options: RetryOptions,
): Promise<void> {
  await retry(options, async () => {
    await writeStatus(client, await client.get<Node>(resources.nodes, { name }), reported);
  });
}

/**
 * Writes the status again over the judgement that the node is lost. `due` is asked before each attempt: undefined means that the time
 * for it is over. Resolves with whether something was written. @throws ApiError for a definite refusal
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
    await writeStatus(client, current, reported);
    return true;
  });
}

/** Whether somebody else's write calls for the agent's last report to be written again. */
export function needsRestore(current: NodeStatus | undefined, reported: NodeStatus): boolean {
  return isJudgedLost(current) || lacksAllocatable(current, reported);
}

/** Whether the report changes more than the time at which something was last looked at. */
function saysNews(current: Node, reported: NodeStatus | undefined): boolean {
  if (!reported) return false;
  // The API keeps no empty texts.
  const isKept = (name: string, value: unknown) => name !== 'lastHeartbeatTime' && value !== '';
  const timeless = (status: NodeStatus | undefined): unknown =>
    JSON.parse(JSON.stringify(status ?? {}, (name, value) => (isKept(name, value) ? value : undefined)));
  return !isDeepStrictEqual(timeless(merge(current, reported)), timeless(current.status));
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
  const node: Node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels, annotations },
    spec: hello.spec ?? {},
  };
  try {
    return await client.create<Node>(resources.nodes, node);
  } catch (error) {
    // By an earlier attempt of ours, or through another master.
    if (isReason(error, 'AlreadyExists')) return client.get<Node>(resources.nodes, { name });
    throw error;
  }
}

async function label(client: ApiClient, current: Node, hello: Node): Promise<Node> {
  const metadata = newLabels(current, hello);
  if (!metadata) return current;
  return client.patch<Node>(resources.nodes, { name: current.metadata?.name ?? '' }, 'merge', { metadata });
}

/** Labels and annotations that the Node lacks, or has otherwise. */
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

/** Of a machine of a cloud, the addresses are the cloud's to say once it has done so. */
function merge({ metadata, status }: Node, { addresses, ...reported }: NodeStatus): NodeStatus {
  const isOfCloud = metadata?.annotations?.[providedAddressAnnotation] !== undefined;
  const keepsAddresses = isOfCloud && (status?.addresses?.length ?? 0) > 0;
  return mergeNodeStatus(status, keepsAddresses || !addresses ? reported : { ...reported, addresses });
}
