import type { Patch } from '../../runtime/hooks.ts';

/** A known mistake: one expression of the product, and the expression that takes its place. */
export interface Mutant {
  readonly name: string;
  /** Below `src`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
  /** Code around `from` that occurs only once in the file, if `from` itself occurs more often. */
  readonly within?: string;
}

/**
 * The patch leaves the choice to run time. One thread can then hunt all mutants, instead of loading and compiling the
 * product again for each.
 */
export function patchOf({ name, file, from, to, within = from }: Mutant): Patch {
  const choice = `(globalThis.activeMutant === '${name}' ? (${to}) : (${from}))`;
  return { file, find: within, replace: within.replace(from, () => choice) };
}
