/** @deprecated A released import path. Use src/cli/local-cluster/components/member-failure.ts. */

export { readable } from '../host/log-tail.ts';
export * from '../local-cluster/components/member-failure.ts';
