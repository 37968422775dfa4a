/** @deprecated A released import path. Use src/cli/host/detect-runtime.ts. */
export * from '../host/detect-runtime.ts';
