import type { World } from '../world.ts';
import { masterFaults } from './master-faults.ts';
import { nodeFaults } from './node-faults.ts';

/** Strikes once, and arranges its own end. Returns a line for the trace, or undefined if it found no victim. */
export type Fault = (world: World) => string | undefined;

export const faults: Readonly<Record<string, Fault>> = { ...masterFaults, ...nodeFaults };
