/** @deprecated A released import path. Use src/lib/fs/mountinfo.ts. */
export * from './fs/mountinfo.ts';
