/** @deprecated A released import path. Use src/cli/install/preflight-rules.ts. */
export * from '../install/preflight-rules.ts';
