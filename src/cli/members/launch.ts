/** @deprecated A released import path. Use src/cli/local-cluster/components/launch.ts. */

export { prepareProgram, programCommand } from '../host/program-command.ts';
export * from '../local-cluster/components/launch.ts';
