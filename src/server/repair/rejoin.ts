/** A master that must be rebuilt requests readmission from the other masters, until one of them grants it. */
import * as grpc from '@grpc/grpc-js';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { nextBackoffMs } from '../../lib/async/backoff.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { clientCredentials, GrpcClient } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { CopyVerdicts } from '../cluster/copy-verdicts.ts';
import { addressesToAsk, configured } from '../cluster/member-directory.ts';
import { toWire } from '../cluster/member-record.ts';
import type { MasterConfig } from '../config.ts';

const callTimeoutMs = 30_000;
const firstPauseMs = 500;
const longestPauseMs = 5_000;

/**
 * Resolves to true when this master has been admitted as a learner, or to false if the signal aborts first.
 * @throws CopyError if this member is running on another host
 */
export async function rejoin(
  config: MasterConfig,
  reason: string,
  logger: Logger,
  signal: AbortSignal,
  onRefusal: (reason: string) => void = () => undefined,
  /** The mark of the new data directory. */
  disk = '',
): Promise<boolean> {
  const credentials = clientCredentials(config.tls);
  const record = toWire({ ...configured(config, config.memberId)!, publicKey: '', signature: '', sequence: 0 });
  const verdicts = new CopyVerdicts();
  for (let pauseMs = firstPauseMs; !signal.aborted; pauseMs = nextBackoffMs(pauseMs, longestPauseMs)) {
    const addresses = addressesToAsk(config);
    if (addresses.length === 0) onRefusal('no other master is known: list those of the cluster in "members"');
    for (const address of addresses) {
      const deadline = Date.now() + callTimeoutMs;
      // Each request uses a new client, because gRPC backs off from a failed connection for up to two minutes.
      const client = new GrpcClient(ClusterService, address, credentials);
      try {
        const request = { id: BigInt(config.memberId), reason, disk, record };
        await client.unary(ClusterService.method.rejoin, request, { signal, deadline });
        return true;
      } catch (error) {
        if (signal.aborted) return false;
        verdicts.judge(error);
        const details = explain(error, address);
        onRefusal(details);
        logger.warn({ master: address, reason: details }, 'this master has not been readmitted to the cluster yet');
      } finally {
        client.close();
      }
    }
    await sleep(pauseMs);
  }
  return false;
}

/**
 * Describes a refusal. An unavailable master may mean that the quorum is lost, but does not prove it, so the advice is
 * conditional.
 */
function explain(error: unknown, address: string): string {
  const { code, details = (error as Error).message } = error as Partial<grpc.ServiceError>;
  if (code !== grpc.status.UNAVAILABLE && code !== grpc.status.DEADLINE_EXCEEDED) return details;
  return `the request to ${address} failed (${details}). If fewer than a majority of the masters are running with their data, start the missing masters; only if their disks are permanently lost, run "trimast recover"`;
}
