/** @deprecated A released import path. Use src/cli/install/join-as-master.ts. */
export * from '../install/join-as-master.ts';
