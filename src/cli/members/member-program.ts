/** @deprecated A released import path. Use src/cli/host/member-program.ts. */
export * from '../host/member-program.ts';
