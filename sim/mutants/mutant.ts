import type { Patch } from '../runtime/hooks.ts';

/**
 * A known bug, expressed as a small patch to production source and applied on its own. A mutant that the simulator does
 * not detect reveals a gap in its coverage.
 */
export interface Mutant {
  readonly name: string;
  /** The rule that the mutant breaks, and any known real-world case. */
  readonly why: string;
  readonly patches: readonly Patch[];
}

/** Creates a mutant with a single patch. */
export function mutant(name: string, why: string, file: string, find: string, replace: string): Mutant {
  return { name, why, patches: [{ file, find, replace }] };
}
