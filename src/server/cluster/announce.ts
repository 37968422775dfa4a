/**
 * Announces this master's addresses and public key whenever they differ from the cluster's record, so changing the
 * configuration is enough to move a master. The leader cannot reach a master that has moved, so while no leader is
 * known, the announcement goes to any reachable master.
 */

import * as grpc from '@grpc/grpc-js';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { MasterConfig } from '../config.ts';
import { CopyError, CopyVerdicts } from './copy-verdicts.ts';
import type { IdentityKey } from './identity-key.ts';
import { addressesToAsk, configured, type MemberDirectory } from './member-directory.ts';
import { sameAddresses, signRecord, toWire } from './member-record.ts';
import type { MemberRegistry } from './member-registry.ts';
import type { Membership } from './membership.ts';
import type { PeerClients } from './peer-clients.ts';
import { completeAnnounceOptions, type ReleasedAnnounceOptions } from './released-options.ts';

const checkMs = 1_000;
const callTimeoutMs = 10_000;
const failuresPerWarning = 10;

export interface AnnounceOptions {
  readonly config: MasterConfig;
  readonly raft: Pick<RaftNode<unknown>, 'members' | 'leadership' | 'status'>;
  readonly registry: MemberRegistry;
  readonly directory: MemberDirectory;
  readonly membership: Membership;
  readonly clients: PeerClients;
  readonly key: IdentityKey;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Called if the member with this name and ID is running on another host, which makes this master a copy. */
  readonly onCopy: (reason: string) => void;
  /**
   * Called if this master's log may lack entries that the master has acknowledged. The master can then rejoin only
   * after discarding its data.
   */
  readonly onOutdated: (reason: string) => void;
}

export async function keepAnnouncing(given: ReleasedAnnounceOptions): Promise<void> {
  const options = completeAnnounceOptions(given);
  const { config, raft, registry, directory, membership, clients, key, logger, signal, onCopy, onOutdated } = options;
  const own = { ...configured(config, config.memberId)! };
  const publicKey = Buffer.from(key.publicKey).toString('base64');
  let failures = 0;
  const verdicts = new CopyVerdicts();

  const isKnown = (): boolean => {
    const record = registry.get(own.id);
    const member = raft.members().find(({ id }) => id === own.id);
    return (
      record !== undefined &&
      record.publicKey === publicKey &&
      sameAddresses(record, own) &&
      member?.address === own.raftAddress
    );
  };
  const tell = async (): Promise<void> => {
    // Higher than any known sequence, even if this host's clock was set back.
    const sequence = Math.max(Date.now(), (registry.get(own.id)?.sequence ?? 0) + 1);
    const record = signRecord(own, sequence, key);
    if (raft.leadership().leaderId !== undefined) return membership.announce(record);
    let failure: unknown = new Error('no other master is known');
    const { lastIndex, lastTerm } = await raft.status();
    const logEnd = { lastIndex: BigInt(lastIndex), lastTerm: BigInt(lastTerm) };
    const addresses = [...directory.others().map(({ grpcAddress }) => grpcAddress), ...addressesToAsk(config)];
    for (const address of new Set(addresses)) {
      try {
        const deadline = Date.now() + callTimeoutMs;
        await clients
          .at(address)
          .unary(ClusterService.method.announce, { record: toWire(record), ...logEnd }, { signal, deadline });
        return;
      } catch (error) {
        verdicts.judge(error);
        if ((error as Partial<grpc.ServiceError>).code === grpc.status.DATA_LOSS) throw error;
        failure = error;
      }
    }
    throw failure;
  };

  while (!signal.aborted) {
    const isMember = raft.members().some(({ id }) => id === own.id);
    if (isMember && !isKnown()) {
      try {
        await tell();
        logger.info({ raft: own.raftAddress, api: own.apiAddress }, "announced this master's addresses");
        failures = 0;
      } catch (error) {
        if (error instanceof CopyError) return onCopy(error.message);
        const { code, details: reason = (error as Error).message } = error as Partial<grpc.ServiceError>;
        if (code === grpc.status.DATA_LOSS) return onOutdated(reason);
        // Only repeated failures are logged, because a starting cluster briefly has no leader.
        if (++failures % failuresPerWarning === 0)
          logger.warn({ reason }, "could not announce this master's addresses to the cluster; retrying");
      }
    }
    await sleep(checkMs, { ref: false });
  }
}
