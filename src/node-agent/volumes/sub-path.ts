/** Resolves a volume mount's `subPath` or `subPathExpr`. */
import type { VolumeMount } from '../../api/generated/types/core-v1.ts';
import { expandReferences } from '../pod/env.ts';

/** @throws Error if `subPathExpr` names an undefined or empty variable, which could expose the whole volume */
export function subPathOf(
  { name, subPath, subPathExpr }: VolumeMount,
  env: readonly { readonly name: string; readonly value: string }[],
): string | undefined {
  if (!subPathExpr) return subPath;
  const values = new Map(env.map((one) => [one.name, one.value]));
  const missing = new Set<string>();
  const expanded = expandReferences(subPathExpr, {
    get(variable) {
      if (!values.get(variable)) missing.add(variable);
      return values.get(variable);
    },
  });
  if (missing.size === 0) return expanded;
  throw new Error(`missing value for ${[...missing].join(', ')} in the subPathExpr of volume "${name}"`);
}
