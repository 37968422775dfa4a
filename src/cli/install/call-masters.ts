/** Calls `trimast.cluster.v1` on any master that responds, with the certificate of this host's master. */
import * as grpc from '@grpc/grpc-js';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { clientCredentials, GrpcClient } from '../../lib/grpc/service.ts';
import { knownMembers } from '../../server/cluster/member-directory.ts';
import type { MasterConfig } from '../../server/config.ts';
import { CliError } from '../cli-error.ts';

export const callTimeoutMs = 30_000;
/** The status codes after which another master is tried. */
const elsewhere: ReadonlySet<number | undefined> = new Set([grpc.status.UNAVAILABLE, grpc.status.DEADLINE_EXCEEDED]);

export type ClusterClient = GrpcClient<typeof ClusterService>;

/** Tries this host's master last, because it may be new or stopped. @throws CliError with a master's error */
export async function callMasters<T>(config: MasterConfig, action: (client: ClusterClient) => Promise<T>): Promise<T> {
  const credentials = clientCredentials(config.tls);
  const isOwn = ({ id }: { readonly id: number }) => Number(id === config.memberId);
  const masters = [...knownMembers(config)].sort((a, b) => isOwn(a) - isOwn(b));
  let failure = new CliError("no master's address is known");
  for (const { name, grpcAddress } of masters) {
    const client = new GrpcClient(ClusterService, grpcAddress, credentials);
    try {
      return await action(client);
    } catch (error) {
      const { details, code } = error as Partial<grpc.ServiceError>;
      failure = new CliError(`${name}: ${details ?? (error as Error).message}`, { cause: undefined });
      if (!elsewhere.has(code)) throw failure;
    } finally {
      client.close();
    }
  }
  throw failure;
}

/** Whether the cluster has already removed this master. Also false if the members cannot be listed. */
export async function wasRemoved(config: MasterConfig): Promise<boolean> {
  try {
    const members = await listMembers(config);
    return members.length > 0 && !members.some(({ record }) => record?.id === BigInt(config.memberId));
  } catch {
    return false;
  }
}

export function listMembers(config: MasterConfig) {
  return callMasters(config, async (client) => {
    const options = { deadline: Date.now() + callTimeoutMs };
    return (await client.unary(ClusterService.method.getCluster, {}, options)).members;
  });
}
