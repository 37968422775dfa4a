import type { Taint, Toleration } from '../generated/types/core-v1.ts';

/**
 * Whether the toleration matches the taint. As in Kubernetes, an empty key with `Exists` matches every key, and an
 * empty effect matches every effect.
 */
export function tolerates(toleration: Toleration, taint: Pick<Taint, 'key' | 'value' | 'effect'>): boolean {
  if (toleration.effect && toleration.effect !== taint.effect) return false;
  const operator = toleration.operator || 'Equal';
  if (!toleration.key) return operator === 'Exists';
  if (toleration.key !== taint.key) return false;
  return operator === 'Exists' || (toleration.value ?? '') === (taint.value ?? '');
}
