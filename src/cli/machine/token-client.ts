/** @deprecated A released import path. Use src/cli/install/token-client.ts. */
export * from '../install/token-client.ts';
