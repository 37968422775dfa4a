/** @deprecated A released import path. Use src/cli/local-cluster/render-configs.ts. */
export * from '../local-cluster/render-configs.ts';
