/** @deprecated A released import path. Use src/cli/local-cluster/paths.ts. */

export { isFromNpm, isPackage, launcher, mainScript, repositoryRoot } from '../host/program-paths.ts';
export * from '../local-cluster/paths.ts';
