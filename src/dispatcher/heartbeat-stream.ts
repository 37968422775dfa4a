import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import type {
  HeartbeatRequest,
  HeartbeatResponseSchema,
  VolumeLeaseAsk,
} from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { takeReport } from './content/messages.ts';
import { markHeard } from './liveness.ts';
import type { DispatcherParts } from './parts.ts';
import { readLease } from './volume-lease.ts';

type HeartbeatCall = ServerDuplexStream<HeartbeatRequest, MessageInitShape<typeof HeartbeatResponseSchema>>;

/** Responds to each heartbeat of an authenticated node, and handles the reports that heartbeats carry. */
export function serveHeartbeats(parts: DispatcherParts, call: HeartbeatCall, nodeName: string): void {
  const reporter = parts.content.reporter(nodeName);
  const takeImages = parts.images.reporter(nodeName);
  call.on('data', ({ unreachableNodes, volumeLease, content, images, nextMs }: HeartbeatRequest) => {
    markHeard(parts, nodeName, nextMs);
    parts.suspicions.reported(nodeName, unreachableNodes);
    call.write({
      overloaded: parts.hasQuorum && parts.overload.isOverloaded,
      idleIntervalMs: parts.intervals().heartbeatMs,
    });
    if (volumeLease) void renewVolumeLease(parts, call, nodeName, volumeLease);
    if (content) takeReport(reporter, content, parts.options.logger);
    void takeImages(images);
  });
  call.on('end', () => call.end());
  // Only end a broken stream: a failed node is detected by its missing heartbeats.
  call.on('error', () => call.end());
  for (const event of ['end', 'cancelled', 'error', 'close']) call.on(event, () => reporter.end());
}

async function renewVolumeLease(
  { options }: DispatcherParts,
  call: HeartbeatCall,
  nodeName: string,
  request: VolumeLeaseAsk,
): Promise<void> {
  try {
    const volumeLease = await readLease(options.systemClient, nodeName, request);
    if (!call.writableEnded && !call.destroyed) call.write({ volumeLease });
  } catch (error) {
    // Send no lease if the read failed, as it does without a quorum. The agent repeats its request.
    options.logger.debug({ node: nodeName, err: error }, "could not read a node's volume lease");
  }
}
