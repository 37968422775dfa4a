import type { Patch } from '../../runtime/hooks.ts';

/** A known bug, expressed as one expression in the product's source (`from`) and its replacement (`to`). */
export interface Mutant {
  readonly name: string;
  /** The path relative to `src`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** Code that contains `from` and occurs only once in the file. Needed if `from` itself occurs more than once. */
  readonly within?: string;
}

/**
 * Returns a patch that chooses between the original and the mutated expression at run time. One thread can then test
 * all mutants without reloading the product for each.
 */
export function patchOf({ name, file, from, to, within = from }: Mutant): Patch {
  const choice = `(globalThis.activeMutants?.has('${name}') ? (${to}) : (${from}))`;
  return { file, find: within, replace: within.replace(from, () => choice) };
}
