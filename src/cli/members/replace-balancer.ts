/** @deprecated A released import path. Use src/cli/local-cluster/components/replace-balancer.ts. */
export * from '../local-cluster/components/replace-balancer.ts';
