/** Hashes and compares pod templates. Pure. */
import { canonicalJson } from '../../api/canonical-json.ts';
import type { PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import { setPodSpecDefaults } from '../../api/kinds/pod/defaults.ts';
import { nameSuffixAlphabet } from '../../api/meta/generate-name.ts';

export const hashLabel = 'pod-template-hash';
const hashLength = 10;

function withoutHash(template: PodTemplateSpec | undefined): PodTemplateSpec {
  const { [hashLabel]: _, ...labels } = template?.metadata?.labels ?? {};
  const metadata = { ...template?.metadata, labels };
  return { ...template, metadata };
}

/** Whether the templates are equal, ignoring the hash label that the controller adds. */
export function isSameTemplate(a: PodTemplateSpec | undefined, b: PodTemplateSpec | undefined): boolean {
  return isEqualTemplate(withoutHash(a), withoutHash(b));
}

/**
 * Whether the templates are equal once pod defaults are applied. A template stored before a default was introduced must
 * not cause a rollout.
 */
export function isEqualTemplate(a: PodTemplateSpec, b: PodTemplateSpec): boolean {
  if (canonicalJson(a) === canonicalJson(b)) return true;
  return !contradict(a, b) && canonicalJson(withDefaults(a)) === canonicalJson(withDefaults(b));
}

/** Whether the values conflict. A field that only one of them sets is not a conflict. */
function contradict(a: unknown, b: unknown): boolean {
  if (a === b || a === undefined || b === undefined) return false;
  if (!isObject(a) || !isObject(b)) return true;
  if (Array.isArray(a) && Array.isArray(b) && a.length !== b.length) return true;
  return Object.keys(a).some((key) => contradict(a[key], b[key]));
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

function withDefaults(template: PodTemplateSpec): PodTemplateSpec {
  const complete = structuredClone(template);
  if (complete.spec) setPodSpecDefaults(complete.spec);
  return complete;
}

/**
 * Returns ten characters that are valid in names and label values, and equal on every master. `collisionCount` changes
 * the hash when an object with that name but another template exists.
 */
export function templateHash(template: PodTemplateSpec, collisionCount: number): string {
  const text = `${canonicalJson(withoutHash(template))}\n${collisionCount}`;
  // Combines two 32-bit FNV-1a variants with different offsets into a 64-bit value.
  let low = 0x811c9dc5;
  let high = 0x01234567;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    low = Math.imul(low ^ unit, 0x01000193);
    high = Math.imul(high ^ unit, 0x01000193) ^ (low >>> 15);
  }
  let value = (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
  const base = BigInt(nameSuffixAlphabet.length);
  let hash = '';
  for (let i = 0; i < hashLength; i++) {
    hash += nameSuffixAlphabet[Number(value % base)];
    value /= base;
  }
  return hash;
}
