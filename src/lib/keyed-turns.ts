/** @deprecated A released import path. Use src/lib/async/keyed-semaphore.ts. */

export * from './async/keyed-semaphore.ts';
export { KeyedSemaphore as KeyedTurns } from './async/keyed-semaphore.ts';
