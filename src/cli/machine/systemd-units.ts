/** @deprecated A released import path. Use src/cli/install/systemd-units.ts. */
export * from '../install/systemd-units.ts';
