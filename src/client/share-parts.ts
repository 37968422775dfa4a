/** Pods of one template are mostly equal. A cache that holds their equal parts once is less than half the size. */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { withoutManagedFields } from '../api/meta/without-managed-fields.ts';
import { evictOldest } from '../lib/cache/evict-oldest.ts';

const maxModels = 4_096;

/** The latest pod by owner and phase, and by phase alone for the first pod of an owner. */
const models = new Map<string, WeakRef<Pod>>();
/** Several informers of one process get the same decoded pod, and keep the same result. */
const results = new WeakMap<Pod, Pod>();

/** For an informer's `keep`: an equal pod, without `managedFields`, that shares its parts with similar ones. */
export function compactPod(pod: Pod): Pod {
  let result = results.get(pod);
  if (result) return result;
  const phase = pod.status?.phase ?? '';
  const key = `${phase} ${pod.metadata?.ownerReferences?.[0]?.uid ?? pod.metadata?.namespace}`;
  result = shareParts(withoutManagedFields(pod), models.get(key)?.deref() ?? models.get(phase)?.deref());
  const model = new WeakRef(result);
  models.set(key, model).set(phase, model);
  evictOldest(models, maxModels);
  results.set(pod, result).set(result, result);
  return result;
}

/** A JSON value equal to `value`, in which every part that `model` has in the same place is the model's. */
export function shareParts<T>(value: T, model: unknown): T {
  // Also for strings: equal ones can be separate copies.
  if (value === model) return model as T;
  if (!isContainer(value) || !isContainer(model) || Array.isArray(value) !== Array.isArray(model)) return value;
  if (Array.isArray(value)) {
    const items = value.map((item, index) => shareParts(item, model[index]));
    return (items.length === model.length && items.every((item, index) => item === model[index]) ? model : items) as T;
  }
  const copy: Record<string, unknown> = { ...value };
  let equal = 0;
  let count = 0;
  for (const key in copy) {
    count++;
    if (!Object.hasOwn(model, key)) continue;
    const part = shareParts(copy[key], model[key]);
    copy[key] = part;
    if (part === model[key]) equal++;
  }
  return (equal === count && count === Object.keys(model).length ? model : copy) as T;
}

function isContainer(value: unknown): value is Record<string | number, unknown> {
  return typeof value === 'object' && value !== null;
}
