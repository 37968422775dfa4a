/** @deprecated A released import path. Use src/cli/install/remote-members.ts. */
export * from '../install/remote-members.ts';
