/**
 * Automatic recovery: a master continues alone with its data in a new epoch. The decision is made while Raft runs
 * (../repair/next-epoch-watch.ts), and the next start carries it out before Raft starts. The file `NEXT-EPOCH` in the
 * data directory records the phase, so that the recovery resumes after a crash:
 *
 * - `make`: the new data is being built in next-epoch/.
 * - `clear`: the new data is complete, and the old data is being moved aside.
 * - `place`: the old data has moved, and the new data is being put in its place.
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
  /** The name of the subdirectory for the old data. */
  readonly aside: string;
}

/** Durably records the decision, which the next start carries out. */
export function decideNextEpoch({ dataDir }: Pick<MasterConfig, 'dataDir'>, epoch: number): void {
  write(dataDir, { epoch, phase: 'make', aside: asideName(epoch) });
}

/**
 * Carries out a recorded decision and returns true; the caller must then reload the configuration. Returns false if
 * there is none.
 * @throws Error if the data cannot be read, which is then left untouched
 */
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
  logger.warn(
    { epoch, aside },
    'this master continues alone with its data in a new epoch; the old data was moved aside',
  );
  return true;
}

async function make({ clusterId, memberId, members, dataDir }: MasterConfig, epoch: number, fresh: string) {
  const self = members.find(({ id }) => id === memberId)!;
  rmSync(fresh, { recursive: true, force: true });
  const member = { id: memberId, name: self.name, address: self.raftAddress };
  const work: SeedWork = { identity: { clusterId, epoch }, member, from: dataDir, to: fresh };
  const thread = new Worker(new URL('./seed-thread.ts', import.meta.url), { workerData: work });
  // Rejects if the thread throws.
  const [code] = await once(thread, 'exit');
  if (code !== 0) throw new Error(`the thread that builds the data of epoch ${epoch} exited with code ${code}`);
}

function read(dataDir: string): Progress | undefined {
  const file = join(dataDir, markerName);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Progress) : undefined;
}

function write(dataDir: string, progress: Progress): void {
  replaceFileSync(join(dataDir, markerName), `${JSON.stringify(progress)}\n`);
}
