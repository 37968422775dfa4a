/** @deprecated A released import path. Use src/lib/fs/private-directory.ts. */
export * from './fs/private-directory.ts';
