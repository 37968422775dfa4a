/**
 * A master goes on alone with its data in a new epoch, by itself. It was decided while consensus ran (../repair/next-epoch-watch.ts) and is done by the next
 * start, before consensus begins. `NEXT-EPOCH` in the data folder says how far that is, so that a crash in between goes on where it was:
 *
 *   "make"   the new data is made in next-epoch/
 *   "clear"  it is whole; the old data moves aside
 *   "place"  it has moved; the new data takes its place
 */
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { makeDirectorySync, removeDurablySync, renameDurablySync, replaceFileSync } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';
import { writeEpoch } from '../cluster/epoch-file.ts';
import type { MasterConfig } from '../config.ts';
import { asideName, building, dataIn } from './epoch-folder.ts';
import type { SeedWork } from './seed-thread.ts';

const markerName = 'NEXT-EPOCH';

interface Progress {
  readonly epoch: number;
  readonly phase: 'make' | 'clear' | 'place';
  /** Folder for the old data. */
  readonly aside: string;
}

/** From the next start on it is so. */
export function decideNextEpoch({ dataDir }: Pick<MasterConfig, 'dataDir'>, epoch: number): void {
  write(dataDir, { epoch, phase: 'make', aside: asideName(epoch) });
}

/** True: it was decided, and is done now; the configuration has to be read anew. @throws Error when the data cannot be read: it is left as it is */
export async function beginNextEpoch(config: MasterConfig, logger: Logger): Promise<boolean> {
  const { dataDir } = config;
  let progress = read(dataDir);
  if (!progress) return false;
  const advance = (phase: Progress['phase']) => {
    progress = { ...progress!, phase };
    write(dataDir, progress);
  };
  const { epoch } = progress;
  const fresh = join(dataDir, building);
  const aside = join(dataDir, progress.aside);
  if (progress.phase === 'make') {
    await make(config, epoch, fresh);
    advance('clear');
  }
  if (progress.phase === 'clear') {
    makeDirectorySync(aside);
    for (const name of dataIn(dataDir)) renameDurablySync(join(dataDir, name), join(aside, name));
    advance('place');
  }
  if (existsSync(fresh))
    for (const name of readdirSync(fresh)) renameDurablySync(join(fresh, name), join(dataDir, name));
  rmSync(fresh, { recursive: true, force: true });
  writeEpoch(config, { epoch });
  removeDurablySync(join(dataDir, markerName));
  logger.warn({ epoch, aside }, 'this master goes on alone with what it has, in a new epoch; the old data is aside');
  return true;
}

async function make({ clusterId, memberId, members, dataDir }: MasterConfig, epoch: number, fresh: string) {
  const self = members.find(({ id }) => id === memberId)!;
  rmSync(fresh, { recursive: true, force: true });
  const member = { id: memberId, name: self.name, address: self.raftAddress };
  const work: SeedWork = { identity: { clusterId, epoch }, member, from: dataDir, to: fresh };
  const thread = new Worker(new URL('./seed-thread.ts', import.meta.url), { workerData: work });
  // Rejects with what the thread threw.
  const [code] = await once(thread, 'exit');
  if (code !== 0) throw new Error(`the thread that makes the data of epoch ${epoch} ended with ${code}`);
}

function read(dataDir: string): Progress | undefined {
  const file = join(dataDir, markerName);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Progress) : undefined;
}

function write(dataDir: string, progress: Progress): void {
  replaceFileSync(join(dataDir, markerName), `${JSON.stringify(progress)}\n`);
}
