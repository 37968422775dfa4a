/** @deprecated A released import path. Use src/lib/async/semaphore.ts. */

export * from './async/semaphore.ts';
export { Semaphore as Turns } from './async/semaphore.ts';
