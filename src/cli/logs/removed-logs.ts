/** Reads the logs of deleted pods through the masters, for as long as nodes keep them. */
import type { ApiSession } from '../api/api-session.ts';

const path = '/trimast/logs/removed';

export interface RemovedPod {
  readonly node: string;
  readonly id: string;
  readonly namespace: string;
  readonly name: string;
  readonly containers: readonly string[];
}

export interface RemovedPodChoice {
  /** If absent, all namespaces match. */
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
  readonly selector?: string | undefined;
}

/** Returns deleted pods, newest first. Any error, such as from a master of an earlier version, yields an empty list. */
export async function removedPods(
  { client }: ApiSession,
  { namespace, name, selector }: RemovedPodChoice,
): Promise<readonly RemovedPod[]> {
  const query = new URLSearchParams({
    ...(namespace !== undefined && { namespace }),
    ...(name !== undefined && { name }),
    ...(selector !== undefined && { labelSelector: selector }),
  });
  try {
    const { items } = JSON.parse(String(await client.raw(`${path}?${query}`, 'application/json'))) as {
      items: readonly RemovedPod[];
    };
    return items;
  } catch {
    return [];
  }
}

export function removedLog({ client }: ApiSession, pod: RemovedPod, container: string, query: URLSearchParams) {
  const own = new URLSearchParams([...query, ['namespace', pod.namespace]]);
  const parts = [pod.node, pod.id, container].map(encodeURIComponent).join('/');
  return client.transport.stream({ method: 'GET', path: `${path}/${parts}?${own}` });
}
