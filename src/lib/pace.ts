/** @deprecated A released import path. Use src/lib/async/throttle.ts. */

export * from './async/throttle.ts';
export { Throttle as Pace } from './async/throttle.ts';
