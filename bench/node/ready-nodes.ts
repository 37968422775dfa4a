/** Lets a benchmark wait until the expected number of nodes is Ready. */

import { waitFor } from '../../e2e/support/cluster.ts';
import type { Node } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { ApiClient } from '../../src/client/types.ts';

const isReady = ({ status }: Node) => status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True');

export async function waitForNodes(client: ApiClient, count: number): Promise<void> {
  await waitFor(
    'all nodes to be ready',
    async () => (await client.list<Node>(resources.nodes)).items.filter(isReady).length === count,
    120_000 + 100 * count,
  );
}
