/**
 * Lists the common names of all members whose certificate matters: masters, nodes, and load balancers that have
 * reported recently.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { identities } from '../../apiserver/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import { balancerForgottenMs, type CertificateRecord } from './certificate-registry.ts';

export const masterPrefix = 'trimast:master:';

export async function expectedMembers(
  client: ApiClient,
  directory: Pick<MemberDirectory, 'list'>,
  records: readonly CertificateRecord[],
  nowMs: number,
): Promise<string[]> {
  const { items } = await client.list<Node>(resources.nodes, { headSuffices: () => true });
  const nodeNames = items.map(({ metadata }) => metadata!.name!);
  return expectedNames(nodeNames, directory, records, nowMs);
}

export function expectedNames(
  nodeNames: readonly string[],
  directory: Pick<MemberDirectory, 'list'>,
  records: readonly CertificateRecord[],
  nowMs: number,
): string[] {
  const balancers = records.filter(
    ({ kind, reportedMs }) => kind === 'load-balancer' && nowMs - reportedMs < balancerForgottenMs,
  );
  return [
    ...directory.list().map(({ name }) => masterPrefix + name),
    ...nodeNames.map((name) => identities.nodeUserPrefix + name),
    ...balancers.map(({ name }) => name),
  ];
}
