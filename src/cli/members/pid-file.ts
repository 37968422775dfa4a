/** @deprecated A released import path. Use src/cli/host/pid-file.ts. */
export * from '../host/pid-file.ts';
