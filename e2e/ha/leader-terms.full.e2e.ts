/**
 * Tests that a former leader frees the caches of its term. Otherwise every election would bring it closer to its memory
 * limit.
 */
import { afterAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { liveHeapBytes, upWithLiveHeap } from '../support/live-heap.ts';

const pods = 2_000;
const cluster = new Cluster();
afterAll(() => cluster.destroy());

/**
 * Freezes the leader for 2.5 s to force an election. Then scales a Deployment and waits for its rollout, so that the
 * new leader's controllers have run.
 */
async function changeLeader(round: number): Promise<void> {
  const { pid, term } = await cluster.leader();
  process.kill(pid!, 'SIGSTOP');
  await new Promise((resolve) => setTimeout(resolve, 2_500));
  process.kill(pid!, 'SIGCONT');
  await waitFor('the next term', async () => (await cluster.leader()).term! > term!);
  await waitFor('a write', () => cluster.kubectl(`scale deployment load --replicas ${pods + round}`));
  await cluster.kubectl('rollout status deployment load');
}

test('the heaps of the masters grow by less than 20 MiB over ten leader changes', { timeout: 600_000 }, async () => {
  await upWithLiveHeap(cluster, '--masters', '3', '--workers', '0', '--hollow', '20');
  await cluster.kubectl(`create deployment load --image busybox --replicas ${pods}`);
  await cluster.kubectl('rollout status deployment load');
  const masters = (await cluster.members()).filter(({ kind }) => kind === 'master');
  const heapMiB = async () => {
    const sizes = await Promise.all(masters.map(({ pid }) => liveHeapBytes(cluster, pid!)));
    return sizes.reduce((sum, bytes) => sum + bytes) / 2 ** 20;
  };
  for (let round = 1; round <= 4; round++) await changeLeader(round);
  const beforeMiB = await heapMiB();
  for (let round = 5; round <= 14; round++) await changeLeader(round);
  // Allows 20 MiB, because compiled code grows a little. One listener that outlives its term adds more than that.
  expect(await heapMiB()).toBeLessThan(beforeMiB + 20);
});
