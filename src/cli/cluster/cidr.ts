/** @deprecated A released import path. Use src/cli/host/cidr.ts. */
export * from '../host/cidr.ts';
