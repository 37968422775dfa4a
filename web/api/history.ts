/** Reads earlier versions of objects from the server's watch history, which covers a few minutes. */
import { Failure, getJson } from './call.ts';
import { type Kind, pathOf } from './kinds.ts';
import type { KubernetesObject } from './object.ts';
import { keyOf } from './table.ts';
import { openWatch } from './watch-events.ts';

const expired = 410;

/** Returns the object's versions, newest first. The first is `object` itself. */
export async function findVersions(
  kind: Kind,
  object: KubernetesObject,
  signal: AbortSignal,
): Promise<KubernetesObject[]> {
  const { name, namespace, uid, resourceVersion: latest } = object.metadata;
  const pathWith = (query: Readonly<Record<string, string>>) =>
    `${pathOf(kind, namespace)}?${new URLSearchParams({ fieldSelector: `metadata.name=${name}`, ...query })}`;
  const follow = async (from: string): Promise<KubernetesObject[]> => {
    const found: KubernetesObject[] = [];
    const path = pathWith({ watch: 'true', resourceVersion: from });
    for await (const event of await openWatch<KubernetesObject>(path, 'application/json', signal)) {
      found.push(event.object);
      if (event.object.metadata.resourceVersion === latest) break;
    }
    return found;
  };
  if (Number(latest) <= 1) return [object];
  // If the object's last change is older than the history, only its current version is returned.
  const versions = await fromOldest((from) => (Number(from) < Number(latest) ? follow(from) : [object]));
  const beforeFirst = String(Number(versions[0]?.metadata.resourceVersion) - 1);
  const path = pathWith({ resourceVersion: beforeFirst, resourceVersionMatch: 'Exact' });
  const { items } = await getJson<{ items: KubernetesObject[] }>(path, { signal }).catch(() => ({ items: [] }));
  // The items of a list have no `apiVersion` or `kind`, so add them.
  const { apiVersion, kind: kindName } = object as KubernetesObject & { apiVersion?: string; kind?: string };
  return [...items.map((item) => ({ apiVersion, kind: kindName, ...item })), ...versions]
    .filter(({ metadata }) => metadata.uid === uid)
    .reverse();
}

/** Calls `follow` with the oldest revision from which the server can still start a watch. */
async function fromOldest<T>(follow: (from: string) => Promise<T> | T): Promise<T> {
  try {
    return await follow('1');
  } catch (error) {
    const oldest = error instanceof Failure && error.status === expired && oldestIn(error.message);
    if (!oldest) throw error;
    return follow(oldest);
  }
}

/** How long the watch stays open to replay the history. */
const replaySeconds = 3;
const maxDeleted = 100;

/**
 * Finds recently deleted objects of a kind, each in its last state, newest first. `onFound` is called whenever the list
 * changes. Objects with a controller are omitted, because the controller replaces them. Resolves when the history has
 * been replayed.
 */
export async function findDeleted(
  kind: Kind,
  namespace: string,
  signal: AbortSignal,
  onFound: (objects: readonly KubernetesObject[]) => void,
): Promise<void> {
  const gone = new Map<string, KubernetesObject>();
  await fromOldest(async (resourceVersion) => {
    const query = { watch: 'true', resourceVersion, timeoutSeconds: String(replaySeconds) };
    const path = `${pathOf(kind, namespace)}?${new URLSearchParams(query)}`;
    for await (const { type, object } of await openWatch<KubernetesObject>(path, 'application/json', signal)) {
      const key = keyOf(object.metadata);
      const wasGone = gone.delete(key);
      const isWanted = type === 'DELETED' && !object.metadata.ownerReferences?.some(({ controller }) => controller);
      if (isWanted) gone.set(key, object);
      if (isWanted || wasGone) onFound([...gone.values()].reverse().slice(0, maxDeleted));
    }
  });
}

/** Extracts the oldest available revision from an error: 560 in `too old resource version: 1 (560)`. */
export function oldestIn(message: string): string | undefined {
  return /\((\d+)\)$/.exec(message)?.[1];
}
