/** @deprecated A released import path. Use src/lib/fs/state-file.ts. */
export * from './fs/state-file.ts';
