/** Evicts pods as their disruption budgets allow, and waits until they are gone. */
import { Failure, getJson } from './call.ts';
import { make } from './change.ts';
import { kindById, pathOf } from './kinds.ts';
import type { KubernetesObject } from './object.ts';
import { pause } from './persist.ts';

/** A pod's eviction state: requested, gone, or waiting, with the reason why the last attempt was blocked or failed. */
export type Progress = 'asked' | 'gone' | { readonly waits: string };

const retryMs = 2_000;
/** The most eviction requests in flight at once. */
const maxAsked = 6;
const tooMany = 429;
const notFound = 404;

/**
 * Requests an eviction. Returns why it is currently blocked, or an empty string if it was accepted or the pod is gone.
 *
 * @throws Failure for any other error response
 */
export async function evict(pod: KubernetesObject, isTrial = false, signal?: AbortSignal): Promise<string> {
  const { name, namespace = '', uid } = pod.metadata;
  const body = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
    deleteOptions: { preconditions: { uid } },
  };
  const path = `${pathOf(kindById('pods')!, namespace, name)}/eviction`;
  try {
    await make({ method: 'POST', path, body }, { isTrial, signal });
    return '';
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    if (error.status === notFound) return '';
    if (error.status !== tooMany) throw error;
    return error.causes[0]?.message ?? error.message;
  }
}

/**
 * Resolves when all pods are gone or the signal aborts. A pod whose eviction fails is reported as waiting, with the
 * reason.
 */
export async function evictAll(
  pods: readonly KubernetesObject[],
  onProgress: (uid: string, progress: Progress) => void,
  signal: AbortSignal,
): Promise<void> {
  const waiting = [...pods];
  const asked = new Set<KubernetesObject>();
  const workers = Array.from({ length: Math.min(maxAsked, pods.length) }, async () => {
    for (let pod = waiting.shift(); pod && !signal.aborted; pod = waiting.shift()) {
      if (asked.has(pod)) await pause(retryMs * Math.min(1, maxAsked / (waiting.length + 1)));
      asked.add(pod);
      const progress = await tell(pod, signal);
      if (signal.aborted) return;
      onProgress(pod.metadata.uid!, progress);
      // Requeue the pod at the end, so that it does not hold up the others.
      if (progress !== 'gone') waiting.push(pod);
    }
  });
  await Promise.all(workers);
}

async function tell(pod: KubernetesObject, signal: AbortSignal): Promise<Progress> {
  try {
    const path = pathOf(kindById('pods')!, pod.metadata.namespace, pod.metadata.name);
    const now = await getJson<KubernetesObject>(path, { signal });
    if (now.metadata.uid !== pod.metadata.uid) return 'gone';
    if (now.metadata.deletionTimestamp) return 'asked';
    const reason = await evict(pod, false, signal);
    return reason ? { waits: reason } : 'asked';
  } catch (error) {
    return error instanceof Failure && error.status === notFound ? 'gone' : { waits: (error as Error).message };
  }
}
