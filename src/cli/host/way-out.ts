/** @deprecated A released import path. Use src/cli/local-cluster/nat.ts. */

export * from '../local-cluster/nat.ts';
export { disableNat as closeWayOut, enableNat as openWayOut, natTable as wayOutTable } from '../local-cluster/nat.ts';
