/** @deprecated A released import path. Use src/controllers/runtime/pending-writes.ts. */
export * from '../runtime/pending-writes.ts';
