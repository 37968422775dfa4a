/** Reads a process's CPU time from /proc. */
import { readFileSync } from 'node:fs';

/** USER_HZ is 100 on every architecture that Node.js supports. */
export const ticksPerSecond = 100;

/** Returns the fields of proc_pid_stat(5) that follow the command's name; field 3 has index 0. */
export function statFields(pid: number): string[] {
  const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  return text.slice(text.lastIndexOf(')') + 2).split(' ');
}

/** Returns the user and system time of all threads, including those that have exited, in steps of 10 ms. */
export function processCpuMs(pid: number): number {
  const [user, system] = statFields(pid).slice(11, 13);
  return ((Number(user) + Number(system)) * 1_000) / ticksPerSecond;
}

export function processCpuSeconds(pid: number): number {
  return processCpuMs(pid) / 1_000;
}
