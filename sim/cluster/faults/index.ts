import type { World } from '../world.ts';
import { masterFaults } from './master-faults.ts';
import { nodeFaults } from './node-faults.ts';

/**
 * Injects one fault and, if the fault has a duration, arranges for it to end. Returns a line for the trace, or
 * undefined if nothing was injected.
 */
export type Fault = (world: World) => string | undefined;

export const faults: Readonly<Record<string, Fault>> = { ...masterFaults, ...nodeFaults };
