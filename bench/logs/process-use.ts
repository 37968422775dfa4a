/** Reads a process's CPU and memory use from /proc. */
import { readFileSync } from 'node:fs';

const ticksPerSecond = 100;

/** Returns the CPU time of all threads of the process. */
export function processorMs(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13);
  return ((Number(user) + Number(system)) * 1_000) / ticksPerSecond;
}

/** Returns the current (VmRSS) or peak (VmHWM) resident memory. */
export function memoryMiB(pid: number, field: 'VmRSS' | 'VmHWM'): number {
  const kib = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1];
  return Math.round(Number(kib) / 1_024);
}
