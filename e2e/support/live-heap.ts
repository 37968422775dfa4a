/**
 * Measures a member's live JavaScript heap, excluding garbage. Resident memory is too noisy to show the cost of an
 * object.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Cluster, waitFor } from './cluster.ts';

/** Like `cluster.up`, but preloads the script that {@link liveHeapBytes} needs into every member. */
export async function upWithLiveHeap(cluster: Cluster, ...args: string[]): Promise<void> {
  const before = process.env.NODE_OPTIONS ?? '';
  const preload = new URL('./live-heap-preload.mjs', import.meta.url);
  Object.assign(process.env, { NODE_OPTIONS: `${before} --import=${preload}`, LIVE_HEAP_DIRECTORY: cluster.dir });
  try {
    await cluster.up(...args);
  } finally {
    process.env.NODE_OPTIONS = before;
  }
}

export function liveHeapBytes(cluster: Cluster, pid: number): Promise<number> {
  const file = join(cluster.dir, `live-heap-${pid}`);
  rmSync(file, { force: true });
  process.kill(pid, 'SIGWINCH');
  return waitFor(`the heap size of process ${pid}`, async () => Number(readFileSync(file, 'utf8')));
}
