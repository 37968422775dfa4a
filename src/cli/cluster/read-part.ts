/** @deprecated A released import path. Use src/cli/host/read-part.ts. */
export * from '../host/read-part.ts';
