/** Determines whether this host's master is still a member, according to the masters that respond. */
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { clientCredentials, GrpcClient } from '../../lib/grpc/service.ts';
import { knownMembers } from '../../server/cluster/member-directory.ts';
import type { MasterConfig } from '../../server/config.ts';

const answerTimeoutMs = 10_000;

export interface MembershipView {
  readonly clusterId: string;
  readonly epoch: number;
  readonly term: bigint;
  readonly lastIndex: bigint;
  readonly memberIds: readonly bigint[];
}

/**
 * Returns true only on proof that the cluster continues without this master: it was restored or recovered into a later
 * epoch, or its most up-to-date master no longer lists this one. Masters of the old epoch still respond, and a restored
 * cluster may reuse a member ID, so neither the first response nor the ID alone decides. Pure.
 */
export function isReplaced(
  own: Pick<MasterConfig, 'clusterId' | 'epoch' | 'memberId'>,
  views: readonly MembershipView[],
): boolean {
  const epoch = own.epoch ?? 1;
  const [latest] = views
    .filter((view) => view.clusterId === own.clusterId && view.epoch >= epoch && view.memberIds.length > 0)
    .sort((a, b) => b.epoch - a.epoch || Number(b.term - a.term) || Number(b.lastIndex - a.lastIndex));
  return latest !== undefined && (latest.epoch > epoch || !latest.memberIds.includes(BigInt(own.memberId)));
}

export async function askIfReplaced(config: MasterConfig): Promise<boolean> {
  const credentials = clientCredentials(config.tls);
  const views = await Promise.all(
    knownMembers(config).map(async ({ grpcAddress }): Promise<MembershipView[]> => {
      const client = new GrpcClient(ClusterService, grpcAddress, credentials);
      try {
        const deadline = Date.now() + answerTimeoutMs;
        const { members, ...view } = await client.unary(ClusterService.method.getCluster, {}, { deadline });
        return [{ ...view, memberIds: members.flatMap(({ record }) => record?.id ?? []) }];
      } catch {
        // A master that does not respond proves nothing.
        return [];
      } finally {
        client.close();
      }
    }),
  );
  return isReplaced(config, views.flat());
}
