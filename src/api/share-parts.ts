/** Pods of one template are mostly equal. A cache that holds their equal parts once is less than half the size. */
import { evictOldest } from '../lib/cache/evict-oldest.ts';
import type { KubernetesObject } from './types.ts';

const maxModels = 1_024;
/** A model outlives its pod, so large ones must not be kept. */
const maxPodBytes = 16 << 10;

type Container = Record<string | number, unknown>;

/** The latest pod by owner and phase, and by phase alone for the first pod of an owner. */
const models = new Map<string, KubernetesObject>();

/** Changes `pod`, which must be freshly decoded. Afterwards it is shared, and nobody may change it. */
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

/** Replaces each part of a JSON value that `model` has in the same place by the model's. True: the two are equal. */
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
    // Also strings: equal ones can be separate copies.
    if (Object.hasOwn(theirs, key) && shareParts(own[key], theirs[key])) own[key] = theirs[key];
    else isEqual = false;
  }
  if (!isEqual) return false;
  for (const _ in theirs) count--;
  return count === 0;
}
