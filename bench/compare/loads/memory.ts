import { type ProcessMemory, processMemory } from '../../node/process-memory.ts';
import { less, type Note } from '../figures.ts';

type Masters = readonly (readonly number[])[];

/** Returns the memory of each master, summed over its processes. */
export function memoryMiB(masters: Masters, part: keyof ProcessMemory): number[] {
  return masters.map((pids) => pids.reduce((sum, pid) => sum + processMemory(pid)[part], 0));
}

export function noteMemory(masters: Masters, when: string, note: Note): void {
  note(less(`Anonymous memory ${when}`, 'MiB'), Math.max(...memoryMiB(masters, 'anonymousMiB')));
  note(less(`File-backed memory ${when}`, 'MiB'), Math.max(...memoryMiB(masters, 'fileMiB')));
}
