/** @deprecated A released import path. Use src/cli/local-cluster/components/wait-until-ready.ts. */
export * from '../local-cluster/components/wait-until-ready.ts';
