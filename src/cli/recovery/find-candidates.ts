/** Finds all data in a stopped master's data directory that a recovery could start from. */
import { inspectFolder } from '../../server/offline/state-folder.ts';
import { listSetAside, readRebuild } from '../../server/repair/data-folder.ts';
import type { Candidate } from './plan.ts';

/** Returns the current data first, then any data that was set aside. */
export async function findCandidates(name: string, dataDir: string, running: boolean): Promise<Candidate[]> {
  const rebuilding = readRebuild(dataDir) !== undefined;
  const candidates: Candidate[] = [{ ...(await inspectFolder(dataDir)), name, running, rebuilding }];
  for (const { dir, reason = 'no reason was recorded' } of listSetAside(dataDir)) {
    const report = await inspectFolder(dir);
    if (report.state !== 'missing') candidates.push({ ...report, name, running, setAsideReason: reason });
  }
  return candidates;
}

/** Whether a master that waits to be rebuilt still has its former data. Safe to call while the master runs. */
export function hasFormerData(dataDir: string): boolean {
  const rebuild = readRebuild(dataDir);
  return rebuild !== undefined && (rebuild.phase === 'outdated' || listSetAside(dataDir).length > 0);
}
