/**
 * Marks the container runs that a shutdown interrupted. A Job's program may exit with 0 on SIGTERM, which must not
 * count as success. The marker file is in the pod's directory and is removed with it.
 */
import { mkdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { ContainerSummary } from '../runtime/runtime.ts';

export type Run = Pick<ContainerSummary, 'podUid' | 'name' | 'attempt'>;

function markOf(podsRoot: string, { podUid, name, attempt }: Run): string {
  return join(podsRoot, podUid, 'termination', `${name}.${attempt}.interrupted`);
}

export async function markInterrupted(podsRoot: string, run: Run): Promise<void> {
  const mark = markOf(podsRoot, run);
  await mkdir(dirname(mark), { recursive: true });
  await writeFile(mark, '', { flush: true });
}

export async function wasInterrupted(podsRoot: string, run: Run): Promise<boolean> {
  return (await stat(markOf(podsRoot, run)).catch(() => undefined)) !== undefined;
}
