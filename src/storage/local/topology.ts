/** The CSI topology of local volumes, each of which is accessible only from the node that stores it. */
import type { Topology } from '../../gen/csi/v1/csi_pb.ts';
import { driverName } from './identity-service.ts';

/** The value of this node label is the node's name. */
export const topologyKey = `topology.${driverName}/node`;

export function topologyOf(nodeName: string): { segments: Record<string, string> } {
  return { segments: { [topologyKey]: nodeName } };
}

/** Whether the node matches any of `wanted`. An empty list matches every node. */
export function isReachable(nodeName: string, wanted: readonly Topology[]): boolean {
  return wanted.length === 0 || wanted.some(({ segments }) => segments[topologyKey] === nodeName);
}
