import type { KubernetesObject } from '../../api/types.ts';

/** Replaces the contents of `target` in place, so that every holder of the reference sees the change. */
export function replaceContents(target: KubernetesObject, source: KubernetesObject): void {
  if (target === source) return;
  for (const field of Object.keys(target)) delete target[field];
  Object.assign(target, source);
}
