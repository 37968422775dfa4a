/**
 * The resident memory of a process, in MiB. Anonymous memory, which here includes shared memory, is mostly private to
 * the process. File-backed pages (binaries, mapped databases) can be shared, and the kernel can reclaim them. Neither
 * includes the page cache of files that are not mapped.
 */
import { readFileSync } from 'node:fs';

export interface ProcessMemory {
  readonly residentMiB: number;
  readonly anonymousMiB: number;
  readonly fileMiB: number;
}

export function processMemory(pid: number): ProcessMemory {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const mib = (field: string) => Math.round(Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(status)?.[1]) / 1_024);
  return { residentMiB: mib('VmRSS'), anonymousMiB: mib('RssAnon') + mib('RssShmem'), fileMiB: mib('RssFile') };
}

export function largest(samples: readonly ProcessMemory[]): ProcessMemory {
  return samples.reduce((most, sample) => (sample.residentMiB > most.residentMiB ? sample : most));
}

export function describeMemory(...samples: readonly ProcessMemory[]): string {
  const list = (field: keyof ProcessMemory) => samples.map((sample) => sample[field]).join(', ');
  return `${list('anonymousMiB')} MiB anonymous + ${list('fileMiB')} MiB file-backed`;
}
