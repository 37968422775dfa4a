/** A CSI driver that has registered on this node: its capabilities and its client. */
import {
  Node,
  NodeServiceCapability_RPC_Type as NodeCapability,
  type NodeGetInfoResponse,
} from '../../../gen/csi/v1/csi_pb.ts';
import type { KubeletFolder } from '../kubelet-folder.ts';
import { DriverSocket } from './driver-socket.ts';

export { NodeCapability };

const GREETING_TIMEOUT_MS = 10_000;

export interface Driver {
  readonly name: string;
  readonly info: NodeGetInfoResponse;
  readonly capabilities: ReadonlySet<NodeCapability>;
  readonly call: DriverSocket['call'];
  /** Translates a host path to the path that the driver sees. */
  pathFor(path: string): string;
  close(): void;
}

/**
 * Connects to a driver, and queries its node info and capabilities. `endpoint` is the socket path that the driver
 * reported. @throws Error when it does not respond as a CSI driver
 */
export async function greetDriver(name: string, endpoint: string, folder: KubeletFolder): Promise<Driver> {
  const socket = new DriverSocket(folder.onNode(endpoint));
  try {
    const [info, { capabilities }] = await Promise.all([
      socket.call(Node.method.nodeGetInfo, {}, GREETING_TIMEOUT_MS),
      socket.call(Node.method.nodeGetCapabilities, {}, GREETING_TIMEOUT_MS),
    ]);
    if (info.nodeId === '') throw new Error(`driver "${name}" reported no ID for this node`);
    // A driver that reports a socket under the standard kubelet path runs in a pod, and sees the kubelet directory
    // there.
    const isInPod = folder.onNode(endpoint) !== endpoint;
    return {
      name,
      info,
      capabilities: new Set(capabilities.flatMap(({ type }) => (type.case === 'rpc' ? type.value.type : []))),
      call: (method, request, timeoutMs) => socket.call(method, request, timeoutMs),
      pathFor: (path) => (isInPod ? folder.inPods(path) : path),
      close: () => socket.close(),
    };
  } catch (error) {
    socket.close();
    throw error;
  }
}
