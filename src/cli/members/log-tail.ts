/** @deprecated A released import path. Use src/cli/host/log-tail.ts. */
export * from '../host/log-tail.ts';
