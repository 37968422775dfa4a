/** Whether the cluster still counts on this machine's master, according to the masters that answer. */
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
 * True only on proof that the cluster goes on without this master: it was restored or recovered into a later epoch, or
 * its most advanced master no longer lists this one. Masters that stayed in the old epoch still answer, and a restored
 * cluster may use a member ID again, so neither the first answer nor the ID alone decides. Pure.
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
        // No answer is no proof.
        return [];
      } finally {
        client.close();
      }
    }),
  );
  return isReplaced(config, views.flat());
}
