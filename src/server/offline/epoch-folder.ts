/**
 * Defines which files in a master's data directory belong to an epoch. The directory may be a mount point, so old data
 * is moved within it.
 */
import { readdirSync } from 'node:fs';

/** The subdirectory in which the next epoch's data is built. */
export const building = 'next-epoch';
/**
 * Files that outlive an epoch: the identity key, data that was set aside, and the progress of an automatic recovery
 * (next-epoch.ts).
 */
const kept = /^(identity\.key|corrupt-.*|before-epoch-.*|NEXT-EPOCH.*)$/;

export function dataIn(dataDir: string): string[] {
  return readdirSync(dataDir).filter((name) => name !== building && !kept.test(name));
}

/** Returns the name of the subdirectory for the data from before `epoch`. */
export function asideName(epoch: number): string {
  return `before-epoch-${epoch}-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}`;
}
