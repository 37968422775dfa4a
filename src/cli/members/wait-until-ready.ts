/** @deprecated A released import path. Use src/cli/local-cluster/components/wait-until-ready.ts. */

import { waitForNodes as waitFor } from '../local-cluster/components/wait-until-ready.ts';
import { membersOfKind, nodeNames } from '../local-cluster/topology.ts';

export * from '../local-cluster/components/wait-until-ready.ts';

type Arguments = Parameters<typeof waitFor>;

/** Without `expected`, waits for the nodes of all agents. Resolves to the number of nodes. */
export async function waitForNodes(
  cluster: Arguments[0],
  paths: Arguments[1],
  members: Arguments[2],
  expected: readonly string[] = membersOfKind(cluster, 'agent').flatMap(nodeNames),
  onProgress?: Arguments[4],
): Promise<number> {
  await waitFor(cluster, paths, members, expected, onProgress);
  return expected.length;
}
