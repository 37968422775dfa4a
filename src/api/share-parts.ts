/** Saves memory in pod caches by sharing the equal parts of similar pods, such as those from one template. */
import { evictOldest } from '../lib/cache/evict-oldest.ts';
import type { KubernetesObject } from './types.ts';

const maxModels = 1_024;
/** Larger pods are skipped, because a pod kept in `models` stays in memory after it is deleted. */
const maxPodBytes = 16 << 10;

type Container = Record<string | number, unknown>;

/**
 * The pods whose parts are reused. Holds the latest pod per phase and owner (or namespace, if it has no owner). It also
 * holds one fallback per phase, which is used when a pod's owner has no entry yet.
 */
const models = new Map<string, KubernetesObject>();

/**
 * Replaces parts of `pod` with the equal parts of a similar pod, unless `pod` is larger than `maxPodBytes`. `pod` must
 * be freshly decoded, and must not be mutated afterwards.
 */
export function shareWithSimilarPods(pod: KubernetesObject, encodedBytes: number): void {
  if (encodedBytes > maxPodBytes) return;
  const phase = String((pod.status as { phase?: string } | undefined)?.phase);
  const key = `${phase} ${pod.metadata?.ownerReferences?.[0]?.uid ?? pod.metadata?.namespace}`;
  const model = models.get(key);
  shareParts(pod, model ?? models.get(phase));
  models.set(key, pod);
  if (model) return;
  models.set(phase, pod);
  evictOldest(models, maxModels);
}

/**
 * Replaces each part of a JSON value with the equal part at the same position in `model`. Returns whether the two
 * values are equal.
 */
export function shareParts(value: unknown, model: unknown): boolean {
  if (typeof value !== 'object' || typeof model !== 'object' || !value || !model) return value === model;
  const [own, theirs] = [value as Container, model as Container];
  let isEqual = true;
  if (Array.isArray(value)) {
    if (!Array.isArray(model)) return false;
    for (let index = 0; index < value.length; index++) {
      if (shareParts(value[index], model[index])) value[index] = model[index];
      else isEqual = false;
    }
    return isEqual && value.length === model.length;
  }
  if (Array.isArray(model)) return false;
  let count = 0;
  for (const key in own) {
    count++;
    // Strings are shared too, because equal strings can be separate copies.
    if (Object.hasOwn(theirs, key) && shareParts(own[key], theirs[key])) own[key] = theirs[key];
    else isEqual = false;
  }
  if (!isEqual) return false;
  for (const _ in theirs) count--;
  return count === 0;
}
