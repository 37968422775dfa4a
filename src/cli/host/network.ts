/** @deprecated A released import path. Use src/cli/local-cluster/network.ts. */
export * from '../local-cluster/network.ts';
export { namespaceExists, namespacePath, occupiedRanges, removeNamespace } from './namespaces.ts';
