/** @deprecated A released import path. Use src/scheduler/nominated-dependents.ts. */

export * from './nominated-dependents.ts';
export { NominatedDependents as Followers } from './nominated-dependents.ts';
