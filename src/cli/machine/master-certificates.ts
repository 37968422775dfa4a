/** @deprecated A released import path. Use src/cli/install/master-certificates.ts. */
export * from '../install/master-certificates.ts';
