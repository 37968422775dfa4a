/** Checks whether a local volume supports the requested CSI volume capabilities. */
import { VolumeCapability_AccessMode_Mode as Mode, type VolumeCapability } from '../../gen/csi/v1/csi_pb.ts';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';

const fileSystem = 'ext4';
const modes: ReadonlySet<number> = new Set([
  Mode.SINGLE_NODE_WRITER,
  Mode.SINGLE_NODE_READER_ONLY,
  Mode.SINGLE_NODE_SINGLE_WRITER,
  Mode.SINGLE_NODE_MULTI_WRITER,
]);

/** Returns why the capabilities are unsupported, or undefined if all are supported. */
export function whyNot(capabilities: readonly VolumeCapability[]): string | undefined {
  for (const { accessType, accessMode } of capabilities) {
    if (accessType.case === undefined) return 'the access type is missing: it must be block or mount';
    if (!modes.has(accessMode?.mode ?? Mode.UNKNOWN))
      return 'a local volume can be used only by pods on its node, so its access mode must be ReadWriteOnce or ReadWriteOncePod';
    const type = accessType.case === 'mount' ? accessType.value.fsType : '';
    if (type !== '' && type !== fileSystem)
      return `local volumes support only the file system ${fileSystem}, not "${type}"`;
  }
  return kindsOf(capabilities).size > 1 ? 'a volume cannot have both access types, block and mount' : undefined;
}

/** Whether a block volume is requested. @throws GrpcError INVALID_ARGUMENT for missing or unsupported capabilities */
export function isBlockWanted(capabilities: readonly VolumeCapability[]): boolean {
  if (capabilities.length === 0) throw new GrpcError(grpcStatus.invalidArgument, 'volume_capabilities are missing');
  const problem = whyNot(capabilities);
  if (problem !== undefined) throw new GrpcError(grpcStatus.invalidArgument, problem);
  return kindsOf(capabilities).has('block');
}

function kindsOf(capabilities: readonly VolumeCapability[]): Set<string | undefined> {
  return new Set(capabilities.map(({ accessType }) => accessType.case));
}
