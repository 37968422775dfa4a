/** Finds deleted pods whose logs are still on their nodes, which usually keep them for an hour. */
import { getJson } from '../api/call.ts';
import type { Pod } from './attempts.ts';

export const deletedLogsPath = '/trimast/logs/removed';

/** Where the log of a deleted pod is. */
export interface KeptLog {
  readonly node: string;
  /** The log's ID on that node. */
  readonly id: string;
}

export interface DeletedPod extends KeptLog {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly containers: readonly string[];
  readonly removedAtMs: number;
}

export interface DeletedPodChoice {
  /** An empty string selects all namespaces. */
  readonly namespace: string;
  readonly name?: string;
  readonly labelSelector?: string;
}

/**
 * Returns the deleted pods whose logs are retained, newest first. The request may query every node, so send it only on
 * demand.
 *
 * @throws Failure
 */
export async function findDeletedPods(choice: DeletedPodChoice, signal?: AbortSignal): Promise<readonly DeletedPod[]> {
  const given = Object.entries(choice).filter(([, value]) => value);
  const path = `${deletedLogsPath}?${new URLSearchParams(given)}`;
  return (await getJson<{ items: readonly DeletedPod[] }>(path, signal ? { signal } : {})).items;
}

/** Builds a Pod with only the fields that the log pages need. */
export function podOfDeleted({ node, id, namespace, name, uid, containers }: DeletedPod): Pod {
  return {
    metadata: { name, namespace, uid },
    spec: { containers: containers.map((container) => ({ name: container })) },
    keptLog: { node, id },
  };
}
