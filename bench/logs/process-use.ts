/** Reads a process's CPU and memory use from /proc. */
import { readFileSync } from 'node:fs';

export { processCpuMs as processorMs } from '../measure/cpu-time.ts';

/** Returns the current (VmRSS) or peak (VmHWM) resident memory. */
export function memoryMiB(pid: number, field: 'VmRSS' | 'VmHWM'): number {
  const kib = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return Math.round(Number(kib) / 1_024);
}
