/** Reads the logs of deleted pods through the masters, for as long as nodes keep them. */
import { isReason } from '../../api/status.ts';
import type { ApiSession } from '../api/api-session.ts';
import { describeError } from '../cli-error.ts';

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

/**
 * Returns deleted pods, newest first. An error yields an empty list and a warning. A master of an earlier version
 * responds with NotFound, which causes no warning.
 */
export async function removedPods(
  session: ApiSession,
  { namespace, name, selector }: RemovedPodChoice,
): Promise<readonly RemovedPod[]> {
  const query = new URLSearchParams({
    ...(namespace !== undefined && { namespace }),
    ...(name !== undefined && { name }),
    ...(selector !== undefined && { labelSelector: selector }),
  });
  try {
    const { items } = JSON.parse(String(await session.client.raw(`${path}?${query}`, 'application/json'))) as {
      items: readonly RemovedPod[];
    };
    return items;
  } catch (error) {
    if (!isReason(error, 'NotFound'))
      session.warn(`the logs of deleted pods were not searched: ${describeError(error)}`);
    return [];
  }
}

export function removedLog({ client }: ApiSession, pod: RemovedPod, container: string, query: URLSearchParams) {
  const own = new URLSearchParams([...query, ['namespace', pod.namespace]]);
  const parts = [pod.node, pod.id, container].map(encodeURIComponent).join('/');
  return client.transport.stream({ method: 'GET', path: `${path}/${parts}?${own}` });
}
