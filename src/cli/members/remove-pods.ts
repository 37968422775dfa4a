/** @deprecated A released import path. Use src/cli/host/remove-pods.ts. */
export * from '../host/remove-pods.ts';
